import {
  announcedVersion,
  applyCommand,
  type ClusterCommand,
  type ClusterState,
  commandVersion,
  emptyClusterState,
  type MemberFacts,
  removalCommands,
} from "@mon/cluster";
import { defaults } from "@mon/hashring/internal";
import type { ConfState, Status } from "@mon/raft";
import { type ConfChangeStep, emptyConfState } from "@mon/raft/internal";
import { describe, expect, it } from "vitest";
import { admit, departureOf, reportedState } from "../src/members/departures.ts";
import { MembershipReconciler, type MembershipReconcilerDeps } from "../src/members/membership-reconciler.ts";

const atMs = 1;

function facts(nodeId: string, incarnation = `${nodeId}1`): MemberFacts {
  const addresses = { agentAddress: "127.0.0.1:7400", peerAddress: "127.0.0.1:7401" };
  return {
    nodeId,
    incarnation,
    ...addresses,
    zone: "",
    weight: 1,
    version: announcedVersion("0.1.0", commandVersion),
  };
}

/** The leader a of three voters that share a store. */
class Leader {
  state: ClusterState = emptyClusterState;
  conf: ConfState = { ...emptyConfState, voters: ["a", "b", "c"] };
  readonly silent = new Set<string>();
  readonly consensus: Leader = this;
  readonly peers: Leader = this;

  constructor() {
    const parameters = { ...defaults, shardBucketMs: 3_600_000, replicationFactor: 2 };
    this.apply({ kind: "form", clusterId: "c1", scope: "shared", member: facts("a"), parameters, atMs });
    this.apply({ kind: "raiseCommandVersion", version: commandVersion, atMs });
    for (const nodeId of ["b", "c"]) {
      this.apply({ kind: "join", clusterId: "c1", member: facts(nodeId), atMs });
      this.apply({ kind: "activate", nodeId, atMs });
    }
  }

  apply(command: ClusterCommand): ClusterState {
    this.state = applyCommand(this.state, command);
    return this.state;
  }

  readonly propose = async (command: ClusterCommand): Promise<ClusterState> => this.apply(command);
  readonly read = async (): Promise<ClusterState> => this.state;
  readonly raftStatus = (): Status => ({ conf: this.conf, committedConf: this.conf }) as Status;
  readonly silentMsOf = (nodeId: string): number => (this.silent.has(nodeId) ? 10_000 : 0);

  /** Has c leave, with data of the ring before that it has yet to hand over. */
  leaveUncleared(): void {
    const { ring } = this.state;
    this.state = { ...this.apply({ kind: "leave", nodeId: "c", atMs }), past: [{ ring, uncleared: ["c"] }] };
    this.conf = { ...emptyConfState, voters: ["a", "b"], learners: ["c"] };
  }

  /** Does what a request to remove c does. @returns the kinds of its commands */
  remove(mayReturn: boolean): string[] {
    const commands = removalCommands(departureOf(this, this.state, "c"), { mayReturn, atMs });
    for (const command of commands) this.apply(command);
    return commands.map(({ kind }) => kind);
  }
}

describe("a broker that has left", () => {
  it("is reported as leaving while it votes, or runs and holds data", () => {
    const leader = new Leader();
    const reported = (): string => reportedState(leader, leader.state, "c");
    leader.leaveUncleared();
    expect(reported()).toBe("leaving");
    leader.silent.add("c");
    expect(reported()).toBe("left");
    leader.conf = { ...emptyConfState, voters: ["a", "b"], votersOutgoing: ["a", "b", "c"] };
    expect(reported()).toBe("leaving");
  });

  it("is not kept out before it has given up its vote", () => {
    const leader = new Leader();
    leader.apply({ kind: "leave", nodeId: "c", atMs });
    expect(leader.remove(false)).toEqual([]);
    leader.conf = { ...emptyConfState, voters: ["a", "b"] };
    expect(leader.remove(false)).toEqual(["expel"]);
  });

  it("joins with a new disk only when Raft has removed its id", async () => {
    const leader = new Leader();
    const join = { kind: "join", clusterId: "c1", member: facts("c", "c2"), atMs } as const;
    await expect(admit(leader, join)).rejects.toMatchObject({ code: "CLUSTER_OTHER_INCARNATION" });
    leader.leaveUncleared();
    leader.silent.add("c");
    await expect(admit(leader, join)).rejects.toMatchObject({ code: "CLUSTER_NOT_YET" });
    // The old disk is gone, so nothing waits for its data any more.
    expect(leader.state.past).toEqual([]);
    leader.conf = { ...leader.conf, learners: [] };
    expect((await admit(leader, join)).members.get("c")).toMatchObject({
      state: "joining",
      incarnation: "c2",
    });
  });
});

it("a dead broker can be replaced although the failure detector has not marked it as down", () => {
  const leader = new Leader();
  expect(() => leader.remove(true)).toThrow("c is active");
  leader.silent.add("c");
  expect(leader.remove(true)).toEqual(["markDown", "evict"]);
});

it("a joining broker that is replaced leaves, so that Raft removes its id", () => {
  const leader = new Leader();
  leader.apply({ kind: "leave", nodeId: "c", atMs });
  leader.apply({ kind: "join", clusterId: "c1", member: facts("c", "c2"), atMs });
  expect(leader.remove(true)).toEqual(["leave"]);
});

/** Returns a function that runs one check of a reconciler, for which all members have fresh heartbeats. */
function reconciling(leader: Leader, progress: object[], changes: ConfChangeStep[]): () => Promise<void> {
  const log = { base: { index: 5 }, last: { index: 9 } };
  const status = { ...leader.raftStatus(), role: "leader", term: 1, ...log, progress };
  const reconciler = new MembershipReconciler({
    nodeId: "a",
    raft: () => ({
      status: () => status,
      changeMembership: (steps: ConfChangeStep[]) => changes.push(...steps),
    }),
    state: () => leader.state,
    heartbeats: {
      health: { impairmentOf: () => undefined },
      healthOf: () => "alive",
      silentMsOf: () => 0,
      answerOf: () => ({}),
      silentSinceMs: new Map(),
    },
    options: () => ({ replaceAfterMs: 0, votersMax: 5 }),
    monotonicNow: () => 0,
    wallNow: () => 0,
    logger: { info() {} },
  } as unknown as MembershipReconcilerDeps);
  return async (): Promise<void> => {
    reconciler.look();
    await reconciler.idle();
  };
}

it("no vote is given up while a remaining voter has not acknowledged the departure", async () => {
  const leader = new Leader();
  leader.apply({ kind: "leave", nodeId: "c", atMs });
  // b died a moment ago, and its last heartbeat is still fresh.
  const follower = { id: "b", state: "replicate", match: 8, applied: 8 };
  const changes: ConfChangeStep[] = [];
  const look = reconciling(
    leader,
    [follower, { id: "c", state: "replicate", match: 9, applied: 9 }],
    changes,
  );
  await look();
  await look();
  expect(changes).toEqual([]);
  follower.match = 9;
  await look();
  expect(changes).toEqual([{ kind: "remove", id: "c" }]);
});

it("a learner gets no vote while it restores a snapshot", async () => {
  const leader = new Leader();
  leader.conf = { ...emptyConfState, voters: ["a"], learners: ["b", "c"] };
  const restoring = { id: "c", state: "replicate", match: 9, applied: 0 };
  const changes: ConfChangeStep[] = [];
  const look = reconciling(
    leader,
    [{ id: "b", state: "replicate", match: 9, applied: 9 }, restoring],
    changes,
  );
  await look();
  expect(changes).toEqual([]);
  restoring.applied = 9;
  await look();
  expect(changes).toEqual(["b", "c"].map((id) => ({ kind: "addVoter", id })));
});
