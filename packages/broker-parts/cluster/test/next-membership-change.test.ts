import { describe, expect, it } from "vitest";
import { type MembershipSituation, nextMembershipChange } from "../src/next-membership-change.ts";
import { applyCommand } from "../src/state/apply-command.ts";
import { type ClusterState, emptyClusterState } from "../src/state/cluster-state.ts";
import type { ClusterCommand } from "../src/state/command.ts";
import { announcedVersion } from "../src/state/version.ts";

function facts(nodeId: string) {
  const addresses = { agentAddress: `${nodeId}:7400`, peerAddress: `${nodeId}:7401` };
  return { nodeId, incarnation: `${nodeId}1`, ...addresses, zone: "", weight: 1, version: "0.1.0" };
}

const parameters = {
  vnodes: 150,
  hash: "crc32-fmix32",
  seed: 0,
  shardBucketMs: 3_600_000,
  replicationFactor: 2,
};

/** A cluster that a formed and b joined. */
function cluster(...more: ClusterCommand[]): ClusterState {
  const commands: ClusterCommand[] = [
    { kind: "form", clusterId: "c1", scope: "shared", member: facts("a"), parameters, atMs: 1 },
    { kind: "join", clusterId: "c1", member: facts("b"), atMs: 2 },
    ...more,
  ];
  return commands.reduce(applyCommand, emptyClusterState);
}

const activate: ClusterCommand = { kind: "activate", nodeId: "b", atMs: 3 };
const markDown: ClusterCommand = { kind: "markDown", nodeId: "b", atMs: 4 };

/** What a sees when b is well. */
function seen(state: ClusterState, change: Partial<MembershipSituation> = {}): MembershipSituation {
  return {
    state,
    leaderId: "a",
    healthOf: (nodeId) => (nodeId === "a" ? undefined : "alive"),
    answeringAs: (nodeId) => (nodeId === "a" ? undefined : `${nodeId}1`),
    caughtUp: new Set(["b"]),
    mayActivate: true,
    replaceAfterMs: 0,
    nowMs: 9,
    ...change,
  };
}

describe("a leader", () => {
  it("has nothing to do where all is as it is known", () => {
    expect(nextMembershipChange(seen(cluster(activate)))).toBeUndefined();
  });

  it("gives a newcomer its share when it answers and has caught up, not before", () => {
    expect(nextMembershipChange(seen(cluster()))).toEqual({ kind: "activate", nodeId: "b", atMs: 9 });
    for (const change of [
      { caughtUp: new Set<string>() },
      { answeringAs: () => undefined },
      { answeringAs: () => "b2" },
      { mayActivate: false },
    ]) {
      expect(nextMembershipChange(seen(cluster(), change))).toBeUndefined();
    }
  });

  it("says that a member is down, but not one that is only suspect", () => {
    const down = seen(cluster(activate), { healthOf: () => "down", answeringAs: () => undefined });
    expect(nextMembershipChange(down)).toEqual({ kind: "markDown", nodeId: "b", atMs: 9 });
    expect(nextMembershipChange({ ...down, healthOf: () => "suspect" })).toBeUndefined();
    expect(nextMembershipChange({ ...down, state: cluster(activate, markDown) })).toBeUndefined();
  });

  it("marks a member as up when it answers with its incarnation", () => {
    const state = cluster(activate, markDown);
    expect(nextMembershipChange(seen(state))).toEqual({
      kind: "markUp",
      nodeId: "b",
      incarnation: "b1",
      atMs: 9,
    });
    expect(nextMembershipChange(seen(state, { answeringAs: () => "b2" }))).toBeUndefined();
  });

  it("is itself not down, whatever the leader before it said", () => {
    const state = cluster(activate, markDown);
    const led = seen(state, { leaderId: "b", healthOf: () => undefined, answeringAs: () => undefined });
    expect(nextMembershipChange(led)).toMatchObject({ kind: "markUp", nodeId: "b" });
  });
});

/** Creates a cluster in local scope, with all hand-overs completed. */
function local(ids: readonly string[], ...more: ClusterCommand[]): ClusterState {
  const [first, ...others] = ids as [string, ...string[]];
  const form = {
    kind: "form",
    clusterId: "c1",
    scope: "local",
    member: facts(first),
    parameters,
    atMs: 1,
  } as const;
  let state = applyCommand(emptyClusterState, form);
  for (const nodeId of others) {
    state = applyCommand(state, { kind: "join", clusterId: "c1", member: facts(nodeId), atMs: 1 });
    state = handedOver(applyCommand(state, { kind: "activate", nodeId, atMs: 1 }));
  }
  return more.reduce(applyCommand, state);
}

function handedOver(state: ClusterState): ClusterState {
  const { change } = state;
  if (change === undefined) return state;
  const { epoch } = change.ring;
  const about = { epoch, atMs: 1 };
  const drained = change.undrained.map((nodeId) => ({ kind: "drained", nodeId, ...about }) as const);
  const copied = change.uncopied.map(
    (nodeId) => ({ kind: "copied", nodeId, partitions: 0, bytes: 0, ...about }) as const,
  );
  return [...drained, ...copied].reduce<ClusterState>(applyCommand, state);
}

describe("where brokers have stores of their own, a leader", () => {
  const down: ClusterCommand = { kind: "markDown", nodeId: "d", atMs: 1_000 };
  const four = local(["a", "b", "c", "d"], down);
  const gone: Partial<MembershipSituation> = {
    healthOf: (nodeId) => (nodeId === "d" ? "down" : "alive"),
    answeringAs: (nodeId) => (nodeId === "d" ? undefined : `${nodeId}1`),
    replaceAfterMs: 500,
    nowMs: 1_500,
  };

  it("has a broker that is down for long give its share up", () => {
    expect(nextMembershipChange(seen(four, gone))).toEqual({ kind: "evict", nodeId: "d", atMs: 1_500 });
  });

  it("does so with one of three, which may come back", () => {
    const update = (nodeId: string): ClusterCommand => {
      const member = { ...facts(nodeId), version: announcedVersion("0.1.0", 2) };
      return { kind: "update", member, atMs: 1 };
    };
    const raise: ClusterCommand = { kind: "raiseCommandVersion", version: 2, atMs: 1 };
    const three = local(["a", "b", "d"], ...["a", "b", "d"].map(update), raise, down);
    expect(nextMembershipChange(seen(three, gone))).toEqual({ kind: "evict", nodeId: "d", atMs: 1_500 });
    const evicted = applyCommand(three, { kind: "evict", nodeId: "d", atMs: 1_500 });
    const back = applyCommand(evicted, { kind: "markUp", nodeId: "d", incarnation: "d1", atMs: 1_600 });
    expect(nextMembershipChange(seen(back))).toMatchObject({ kind: "abort", reason: "d is back" });
  });

  it("leaves it its share for a while, for ever when told so, and where that would leave fewer copies", () => {
    expect(nextMembershipChange(seen(four, { ...gone, nowMs: 1_499 }))).toBeUndefined();
    expect(nextMembershipChange(seen(four, { ...gone, replaceAfterMs: 0 }))).toBeUndefined();
    expect(nextMembershipChange(seen(local(["a", "d"], down), gone))).toBeUndefined();
  });

  it("leaves it its share while another is not there, which may have the only other copy", () => {
    const healthOf = (nodeId: string) => (nodeId === "d" ? "down" : nodeId === "c" ? "suspect" : "alive");
    expect(nextMembershipChange(seen(four, { ...gone, healthOf }))).toBeUndefined();
  });

  it("calls a change off that waits for one that is down for long", () => {
    const leaving = local(["a", "b", "c", "d"], { kind: "leave", nodeId: "b", atMs: 1_000 });
    const marked = applyCommand(leaving, { kind: "markDown", nodeId: "d", atMs: 1_000 });
    const { epoch } = leaving.change!.ring;
    expect(nextMembershipChange(seen(marked, gone))).toMatchObject({ kind: "abort", epoch });
    expect(nextMembershipChange(seen(marked, { ...gone, nowMs: 1_499 }))).toBeUndefined();
    const slow = seen(marked, { ...gone, healthOf: () => "alive", answeringAs: () => undefined });
    expect(nextMembershipChange(slow)).toBeUndefined();
  });

  it("does not let a change wait for a dead broker whose removal is queued behind it", () => {
    const leave: ClusterCommand = { kind: "leave", nodeId: "b", atMs: 1 };
    const queued = local(["a", "b", "c", "d"], leave, down, { kind: "remove", nodeId: "d", atMs: 1_000 });
    const about = { epoch: queued.change!.ring.epoch, atMs: 1_500 };
    const copied = (nodeId: string): ClusterCommand => ({
      kind: "copied",
      nodeId,
      partitions: 0,
      bytes: 0,
      ...about,
    });
    const drained = ["a", "b", "c"].map((nodeId): ClusterCommand => ({ kind: "drained", nodeId, ...about }));
    const copying = [...drained, copied("a")].reduce(applyCommand, queued);
    expect(nextMembershipChange(seen(copying, gone))).toBeUndefined();
    expect(nextMembershipChange(seen(applyCommand(copying, copied("c")), gone))).toEqual(copied("d"));
  });

  it("aborts the leave of the last broker with a share when the one that was to take over has failed", () => {
    const atMs = 1;
    const adding = local(
      ["a"],
      { kind: "join", clusterId: "c1", member: facts("d"), atMs },
      { kind: "activate", nodeId: "d", atMs },
      { kind: "leave", nodeId: "a", atMs },
    );
    const aborted = applyCommand(adding, {
      kind: "abort",
      epoch: adding.change!.ring.epoch,
      reason: "",
      atMs,
    });
    expect(nextMembershipChange(seen(aborted, gone))).toMatchObject({ reason: "no broker would remain" });
  });

  it("goes by the silence that the leader measured, and not by a clock that was set", () => {
    const silentMsOf = (ms: number) => (nodeId: string) => (nodeId === "d" ? ms : 0);
    const month = 30 * 86_400_000;
    expect(
      nextMembershipChange(seen(four, { ...gone, nowMs: month, silentMsOf: silentMsOf(499) })),
    ).toBeUndefined();
    expect(
      nextMembershipChange(seen(four, { ...gone, nowMs: -month, silentMsOf: silentMsOf(500) })),
    ).toMatchObject({
      kind: "evict",
    });
    const leaving = local(["a", "b", "c", "d"], { kind: "leave", nodeId: "b", atMs: 1_000 });
    const marked = applyCommand(leaving, { kind: "markDown", nodeId: "d", atMs: 1_000 });
    expect(
      nextMembershipChange(seen(marked, { ...gone, nowMs: month, silentMsOf: silentMsOf(499) })),
    ).toBeUndefined();
  });
});
