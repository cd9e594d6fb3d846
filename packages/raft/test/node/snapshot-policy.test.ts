import { expect, it } from "vitest";
import { raftNodeDefaults } from "../../src/node/options.ts";
import { SnapshotPolicy } from "../../src/node/snapshot-policy.ts";

const policyOf = (id: string, snapshotEveryEntries?: number) =>
  new SnapshotPolicy(id, { ...raftNodeDefaults, snapshotEveryEntries });
const MB = 1_000_000;

/** Returns the numbers of the commands after which a node takes snapshots of a state of constant size. */
function snapshotsOf(policy: SnapshotPolicy, stateBytes: number, commands: number, commandBytes: number) {
  const entries = [
    { index: 1, term: 1, type: "command", data: new Uint8Array(commandBytes), timestampMs: 0 },
  ] as const;
  const taken: number[] = [];
  for (let index = 1; index <= commands; index++) {
    policy.applied({ entries, index });
    if (!policy.isDue(index - (taken.at(-1) ?? 0), taken.length === 0 ? 0 : stateBytes)) continue;
    taken.push(index);
    policy.reset();
  }
  return taken;
}

it("takes snapshots of a small state every 8,192 entries, and sooner if the commands are large", () => {
  expect(snapshotsOf(policyOf("a"), 1_000, 20_000, 100)).toEqual([8_192, 16_384]);
  expect(snapshotsOf(policyOf("a"), 1_000, 130, 2 ** 20)).toEqual([64, 128]);
});

it("writes at most three times the commands for a large state, at other entries on each member", () => {
  const members = ["node-1", "node-2", "node-3"].map((id) =>
    snapshotsOf(policyOf(id), 28 * MB, 200_000, 280),
  );
  for (const { length } of members) expect([length >= 3, length * 28 <= 3 * 56]).toEqual([true, true]);
  const seconds = members.map((taken) => taken[1]!).sort((a, b) => a - b);
  expect(Math.min(seconds[1]! - seconds[0]!, seconds[2]! - seconds[1]!)).toBeGreaterThan(2_000);
});

it("keeps to a fixed number of entries, or to none", () => {
  expect(snapshotsOf(policyOf("a", 10), 28 * MB, 30, 1)).toEqual([10, 20, 30]);
  expect(snapshotsOf(policyOf("a", 0), 1, 9_000, 1)).toEqual([]);
});

it("keeps the log for members that are catching up, for at most eight snapshots", () => {
  const keptAfter = (policy: SnapshotPolicy, index: number, ...members: object[]) =>
    policy.keptAfter(index, {
      base: { index: 10, term: 1 },
      progress: members.map((member) => ({ match: 0, next: 1, recentlyActive: true, ...member })) as never,
    });
  const fresh = () => policyOf("a");
  const receiving = { state: "snapshot", pendingSnapshot: 50 };
  expect(keptAfter(fresh(), 100, receiving, { state: "replicate", match: 70 })).toBe(50);
  expect(keptAfter(fresh(), 100, { state: "replicate", match: 70 }, { state: "probe" })).toBe(70);
  expect(keptAfter(fresh(), 100, { state: "probe", next: 51 })).toBe(50);
  expect(keptAfter(fresh(), 100, { state: "probe", next: 51, recentlyActive: false })).toBe(100);
  expect(keptAfter(policyOf("a", 10), 100, receiving)).toBe(100);
  const policy = fresh();
  const kept = Array.from({ length: 9 }, (_, i) => keptAfter(policy, 100 * (i + 1), receiving));
  expect(kept).toEqual([...Array(8).fill(50), 900]);
});
