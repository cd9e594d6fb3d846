import { expect, it } from "vitest";
import { applyCommand } from "../../src/state/apply-command.ts";
import {
  type ClusterState,
  decodeState,
  emptyClusterState,
  encodeState,
} from "../../src/state/cluster-state.ts";
import { type ClusterCommand, encodeCommand } from "../../src/state/command.ts";
import { deletesMax } from "../../src/state/deletes.ts";
import { announcedVersion } from "../../src/state/version.ts";

const today = announcedVersion("0.3.0", 7);
const parameters = {
  vnodes: 8,
  hash: "crc32-fmix32",
  seed: 0,
  shardBucketMs: 3_600_000,
  replicationFactor: 2,
};

function facts(nodeId: string, version: string) {
  const addresses = { agentAddress: `${nodeId}:7400`, peerAddress: `${nodeId}:7401` };
  return { nodeId, incarnation: `${nodeId}1`, ...addresses, zone: "", weight: 1, version };
}

/** The brokers `a` and `b`, of which only `a` has a share. */
function cluster(versionOfB = today): ClusterState {
  const commands: ClusterCommand[] = [
    { kind: "form", clusterId: "c1", scope: "local", member: facts("a", today), parameters, atMs: 1 },
    { kind: "join", clusterId: "c1", member: facts("b", versionOfB), atMs: 1 },
  ];
  if (versionOfB === today) commands.push({ kind: "raiseCommandVersion", version: 7, atMs: 1 });
  return commands.reduce(applyCommand, emptyClusterState);
}

function deleteOf(number: number, value = "debug"): ClusterCommand {
  const deletion = {
    selectors: [[{ label: "__name__", type: "=", value } as const]],
    range: { startMs: 0, endMs: 9 },
  };
  return { kind: "delete", id: number.toString(16).padStart(16, "0"), deletion, atMs: 2 };
}

it("a delete is refused until all brokers know deletes", () => {
  expect(() => applyCommand(cluster(announcedVersion("0.2.0", 2)), deleteOf(1))).toThrow(
    "not all brokers know this change: upgrade b (0.2.0) first",
  );
});

it("a delete begins an epoch, once, and waits for each member (R36)", () => {
  const before = cluster();
  const epoch = before.ring.epoch + 1;
  const state = [deleteOf(1), deleteOf(1)].reduce(applyCommand, before);
  expect(state.ring).toEqual({ ...before.ring, epoch });
  expect(state.deletes?.kept).toMatchObject([{ epoch, pending: ["a", "b"] }]);
  const confirmed = applyCommand(state, { kind: "deleted", epoch, nodeId: "b", atMs: 3 });
  expect(decodeState(encodeState(confirmed), 7).deletes?.kept).toMatchObject([{ epoch, pending: ["a"] }]);
});

it("a delete during a hand-over raises the epoch of the new ring", () => {
  const before = applyCommand(cluster(), { kind: "activate", nodeId: "b", atMs: 2 });
  const { ring, change, deletes } = applyCommand(before, deleteOf(1));
  const epoch = before.change!.ring.epoch + 1;
  expect([ring, change?.ring.epoch, deletes?.kept[0]?.epoch]).toEqual([before.ring, epoch, epoch]);
});

it("the list of deletes is bounded, and drops only those that all members have applied", () => {
  const full = Array.from({ length: deletesMax }, (_, i) => deleteOf(i)).reduce(applyCommand, cluster());
  const { epoch } = full.deletes!.kept[0]!;
  const byA = applyCommand(full, { kind: "deleted", epoch, nodeId: "a", atMs: 3 });
  expect(() => applyCommand(byA, deleteOf(deletesMax))).toThrow("100 deletes wait for b,");
  const byBoth = applyCommand(byA, { kind: "deleted", epoch, nodeId: "b", atMs: 3 });
  const { kept, droppedEpoch } = applyCommand(byBoth, deleteOf(deletesMax)).deletes!;
  expect([kept.length, droppedEpoch]).toEqual([deletesMax, epoch]);
  expect(() => encodeCommand(deleteOf(1, "x".repeat(20_000)))).toThrow("split them over several deletes");
});
