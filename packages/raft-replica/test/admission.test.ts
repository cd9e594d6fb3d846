import { RaftError } from "@mon/raft";
import { expect, it } from "vitest";
import { obstacleToForming } from "../src/admission.ts";
import type { Description } from "../src/membership-calls.ts";

const join = ["127.0.0.1:1", "127.0.0.1:2"];
const replica = (id: string, more: Partial<Description> = {}): Description => ({
  id,
  instance: id,
  address: "127.0.0.1:1",
  join,
  clusterId: undefined,
  leaderAddress: undefined,
  ...more,
});
const [a, b] = [replica("a"), replica("b")];
const obstacle = (own: Description, replicas: Description[], errors: RaftError[] = []) =>
  obstacleToForming(own, { replicas, errors })?.message;

it("lets only the lowest id of a complete and common list form a cluster", () => {
  expect(obstacle(a, [b, a])).toBeUndefined();
  expect(obstacle(b, [b, a])).toBe("a has not formed one yet");
  expect(obstacle(a, [a], [new RaftError("RAFT_UNREACHABLE", "b is down")])).toBe("b is down");
  expect(obstacle(a, [b, replica("c")])).toContain("have not formed one yet");
  expect(obstacle(a, [a, replica("b", { join: ["127.0.0.1:2"] })])).toContain("b has another list");
  expect(() => obstacle(a, [a, replica("a", { instance: "twin" })])).toThrow("has the id a too");
});
