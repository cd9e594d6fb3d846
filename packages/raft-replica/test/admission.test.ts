import { RaftError } from "@mon/raft";
import { expect, it } from "vitest";
import { obstacleToForming } from "../src/admission.ts";
import type { Description } from "../src/membership-calls.ts";

const replica = (id: string, more: Partial<Description> = {}): Description => ({
  id,
  instance: id,
  address: "127.0.0.1:1",
  isFounder: false,
  clusterId: undefined,
  leaderAddress: undefined,
  ...more,
});
const [a, b] = [replica("a", { isFounder: true }), replica("b")];
const obstacle = (own: Description, replicas: Description[], errors: RaftError[] = []) =>
  obstacleToForming(own, { replicas, errors })?.message;

it("lets only a single founder form a cluster, when all replicas of its list have responded", () => {
  expect(obstacle(a, [])).toBeUndefined();
  expect(obstacle(a, [b, a])).toBeUndefined();
  expect(obstacle(b, [b, a])).toBe("a has not formed one yet");
  expect(obstacle(a, [a], [new RaftError("RAFT_UNREACHABLE", "b is down")])).toBe("b is down");
  expect(obstacle(b, [b, replica("c")])).toContain("call createCluster once");
  expect(() => obstacle(b, [b])).toThrow("join names no other replica");
  expect(() => obstacle(a, [a, replica("b", { isFounder: true })])).toThrow("for both a and b");
  expect(() => obstacle(a, [a, replica("a", { instance: "twin" })])).toThrow("has the id a too");
});
