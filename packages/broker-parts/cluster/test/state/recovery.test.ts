import { expect, it } from "vitest";
import { applyCommand } from "../../src/state/apply-command.ts";
import { type ClusterState, emptyClusterState, originOf } from "../../src/state/cluster-state.ts";
import type { ClusterCommand } from "../../src/state/command.ts";
import { recoveredState } from "../../src/state/recovery.ts";

const parameters = {
  vnodes: 150,
  hash: "crc32-fmix32",
  seed: 0,
  shardBucketMs: 3_600_000,
  replicationFactor: 2,
};

function member(nodeId: string, incarnation = `disk of ${nodeId}`) {
  const addresses = { agentAddress: "127.0.0.1:7400", peerAddress: "127.0.0.1:7401" };
  return { nodeId, ...addresses, zone: "", weight: 1, version: "0.1.0", incarnation };
}

function after(...commands: ClusterCommand[]): ClusterState {
  return commands.reduce(applyCommand, emptyClusterState);
}

const atMs = 1_000;
const token = { secretHash: "0".repeat(64), role: "admin", hostPattern: "*", note: "" } as const;
/** A cluster of `a` and `b`, with a pending hand-over to `b` that cannot finish. */
const before = after(
  { kind: "form", clusterId: "c1", scope: "local", member: member("a"), parameters, atMs },
  { kind: "addToken", id: "0123456789abcdef", ...token, atMs },
  { kind: "join", clusterId: "c1", member: member("b"), atMs },
  { kind: "activate", nodeId: "b", atMs },
  { kind: "join", clusterId: "c1", member: member("c"), atMs },
  { kind: "activate", nodeId: "c", atMs },
);

it("a recovered cluster has one member, with the whole ring, and all else that was agreed on", () => {
  const state = recoveredState(before, { member: member("a", "new"), mark: "f00d", atMs: 2_000 });
  expect([...state.members.values()]).toEqual([{ ...member("a", "new"), state: "active", sinceMs: 2_000 }]);
  expect(state.ring.members).toEqual([{ id: "a", weight: 1, zone: "" }]);
  expect(state).toMatchObject({ change: undefined, wishes: [], past: [], parameters, isGuarded: true });
  expect(state.tokens).toEqual(before.tokens);
});

it("its epoch is above all that lost members may have known", () => {
  const state = recoveredState(before, { member: member("a"), mark: "f00d", atMs });
  expect(state.ring.epoch).toBeGreaterThan(before.change!.ring.epoch + 100);
});

it("it refuses lost members, and keeps its original name through any recovery", () => {
  const once = recoveredState(before, { member: member("a"), mark: "f00d", atMs });
  const twice = recoveredState(once, { member: member("a"), mark: "cafe", atMs });
  expect([once.clusterId, twice.clusterId, originOf(twice.clusterId)]).toEqual(["c1.f00d", "c1.cafe", "c1"]);
  const back: ClusterCommand = { kind: "join", clusterId: "c1.f00d", member: member("b"), atMs };
  expect(() => applyCommand(twice, back)).toThrow("which was recovered without that broker");
  expect(applyCommand(twice, { ...back, clusterId: "c1.cafe" }).members.size).toBe(2);
});
