import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { nextMembershipChange } from "../../src/next-membership-change.ts";
import { applyCommand, assertAgreed } from "../../src/state/apply-command.ts";
import {
  type ClusterState,
  decodeState,
  emptyClusterState,
  encodeState,
} from "../../src/state/cluster-state.ts";
import { type ClusterCommand, decodeCommand, encodeCommand } from "../../src/state/command.ts";
import { ClusterRefusal } from "../../src/state/refusal.ts";
import { announcedVersion } from "../../src/state/version.ts";

const today = announcedVersion("0.1.0", 2);

function facts(nodeId: string, more: { incarnation?: string; weight?: number; version?: string } = {}) {
  const addresses = { agentAddress: `${nodeId}:7400`, peerAddress: `${nodeId}:7401` };
  return { nodeId, incarnation: `${nodeId}1`, ...addresses, zone: "", weight: 1, version: today, ...more };
}

type Told = ClusterCommand extends infer Each
  ? Each extends ClusterCommand
    ? Omit<Each, "atMs">
    : never
  : never;

/** Brokers with stores of their own, which have two copies of what is stored. */
class Cluster {
  state: ClusterState = emptyClusterState;

  constructor(members: string, version: string = today) {
    const parameters = {
      vnodes: 20,
      hash: "crc32-fmix32",
      seed: 0,
      shardBucketMs: 3_600_000,
      replicationFactor: 2,
    };
    const [first, ...others] = members;
    this.do({
      kind: "form",
      clusterId: "c1",
      scope: "local",
      member: facts(first!, { version }),
      parameters,
    });
    if (version === today) this.upgrade();
    for (const nodeId of others) {
      this.do({ kind: "join", clusterId: "c1", member: facts(nodeId, { version }) });
      this.do({ kind: "activate", nodeId });
      this.handOver();
    }
  }

  /** @returns "ok", or the code of the refusal */
  do(command: Told): string {
    try {
      this.state = applyCommand(this.state, { ...command, atMs: 1 } as ClusterCommand);
      return "ok";
    } catch (error) {
      if (!(error instanceof ClusterRefusal)) throw error;
      return error.code;
    }
  }

  upgrade(): string {
    return this.do({ kind: "raiseCommandVersion", version: 2 });
  }

  /** Applies what the leader proposes, until it has nothing left to do. */
  lead(down = ""): void {
    for (let step = 0; step < 20; step++) {
      const command = nextMembershipChange({
        state: this.state,
        leaderId: "a",
        healthOf: (nodeId) => (nodeId === down ? "down" : "alive"),
        answeringAs: (nodeId) => (nodeId === down ? undefined : `${nodeId}1`),
        caughtUp: new Set(),
        mayActivate: false,
        replaceAfterMs: 600_000,
        nowMs: 700_000,
      });
      if (command === undefined) return;
      encodeCommand(command);
      expect(this.do(command)).toBe("ok");
    }
    throw new Error("the leader keeps proposing commands");
  }

  handOver(): void {
    const { change } = this.state;
    if (change === undefined) return;
    const { epoch } = change.ring;
    for (const nodeId of change.undrained) this.do({ kind: "drained", epoch, nodeId });
    for (const nodeId of change.uncopied) this.do({ kind: "copied", epoch, nodeId, partitions: 0, bytes: 0 });
  }

  get ring(): string {
    const { members, parameters } = this.state.ring;
    return `${members.map(({ id, weight }) => `${id}${weight === 1 ? "" : weight}`).join("")} ×${parameters.replicationFactor}`;
  }
}

describe("copies, where brokers have stores of their own", () => {
  it("are as many as are wanted, or as there are members", () => {
    expect(["a", "ab", "abc"].map((members) => new Cluster(members).ring)).toEqual([
      "a ×1",
      "ab ×2",
      "abc ×2",
    ]);
  });

  it("are made when a broker returns whose absence aborted the hand-over of an upgrade", () => {
    const cluster = new Cluster("ab", "0.1.0");
    for (const nodeId of "ab") cluster.do({ kind: "update", member: facts(nodeId) });
    cluster.lead();
    cluster.lead("b");
    expect([cluster.state.change, cluster.ring]).toEqual([undefined, "ab ×1"]);
    cluster.lead();
    cluster.handOver();
    cluster.lead();
    expect([cluster.state.change, cluster.ring]).toEqual([undefined, "ab ×2"]);
  });

  it("stay as they were set when the brokers are upgraded during that hand-over", () => {
    const cluster = new Cluster("abc");
    cluster.do({ kind: "setRing", copies: 3, members: [] });
    const version = announcedVersion("0.2.0", 14);
    for (const nodeId of "abc") cluster.do({ kind: "update", member: facts(nodeId, { version }) });
    for (let round = 0; round < 2; round++) {
      cluster.lead();
      cluster.handOver();
    }
    expect([cluster.state.commandVersion, cluster.ring]).toEqual([14, "abc ×3"]);
  });

  it("are made by an ordinary hand-over when the last of two brokers is upgraded", () => {
    const cluster = new Cluster("ab", "0.1.0");
    expect(cluster.ring).toBe("ab ×1");
    for (const nodeId of "ab") cluster.do({ kind: "update", member: facts(nodeId) });
    expect([cluster.upgrade(), cluster.ring]).toEqual(["ok", "ab ×1"]);
    expect(cluster.state.change).toMatchObject({ undrained: ["a", "b"], uncopied: ["a", "b"] });
    cluster.handOver();
    expect(cluster.ring).toBe("ab ×2");
  });

  it("stay two when one of three brokers leaves, is removed or is replaced", () => {
    for (const kind of ["leave", "remove", "evict"] as const) {
      const cluster = new Cluster("abc");
      if (kind !== "leave") cluster.do({ kind: "markDown", nodeId: "c" });
      expect([kind, cluster.do({ kind, nodeId: "c" })]).toEqual([kind, "ok"]);
      cluster.handOver();
      expect([kind, cluster.ring]).toEqual([kind, "ab ×2"]);
    }
  });
});

describe("a broker whose disk is replaced", () => {
  it("joins with an empty one when the others have made its copies again, and not before", () => {
    const cluster = new Cluster("abc");
    const join = () =>
      cluster.do({ kind: "join", clusterId: "c1", member: facts("c", { incarnation: "new" }) });
    cluster.do({ kind: "markDown", nodeId: "c" });
    expect(join()).toBe("CLUSTER_OTHER_INCARNATION");
    const evict = () => cluster.do({ kind: "evict", nodeId: "c" });
    expect([evict(), evict(), join()]).toEqual(["ok", "ok", "CLUSTER_NOT_YET"]);
    cluster.handOver();
    expect([evict(), join(), cluster.do({ kind: "activate", nodeId: "c" })]).toEqual(["ok", "ok", "ok"]);
    cluster.handOver();
    expect(cluster.ring).toBe("abc ×2");
  });
});

describe("what an operator sets of the ring", () => {
  it("comes into force at once, in one hand-over", () => {
    const cluster = new Cluster("abc");
    const members = [{ nodeId: "c", weight: 3 }];
    expect(cluster.do({ kind: "setRing", copies: 3, members })).toBe("ok");
    expect([cluster.ring, cluster.state.parameters.replicationFactor]).toEqual(["abc ×2", 2]);
    cluster.handOver();
    expect([cluster.ring, cluster.state.parameters.replicationFactor]).toEqual(["abc3 ×3", 3]);
  });

  it("is kept when a broker starts with another configuration", () => {
    const cluster = new Cluster("ab");
    cluster.do({ kind: "setRing", members: [{ nodeId: "b", weight: 3, zone: "east" }] });
    cluster.handOver();
    cluster.do({ kind: "update", member: facts("b", { weight: 2 }) });
    expect(cluster.state.members.get("b")).toMatchObject({ weight: 3, zone: "east" });
    // Also when it comes back after it was replaced.
    cluster.do({ kind: "markDown", nodeId: "b" });
    cluster.do({ kind: "evict", nodeId: "b" });
    cluster.handOver();
    cluster.do({ kind: "join", clusterId: "c1", member: facts("b") });
    cluster.do({ kind: "activate", nodeId: "b" });
    cluster.handOver();
    expect(cluster.ring).toBe("ab3 ×2");
  });

  it("is as it was after the change is called off", () => {
    const cluster = new Cluster("abc");
    cluster.do({ kind: "setRing", copies: 3, members: [{ nodeId: "c", weight: 3 }] });
    const { epoch } = cluster.state.change!.ring;
    cluster.do({ kind: "abort", epoch, reason: "" });
    expect([cluster.ring, cluster.state.parameters.replicationFactor]).toEqual(["abc ×2", 2]);
    expect(cluster.state.members.get("c")?.weight).toBe(1);
  });

  it("is about members alone", () => {
    expect(new Cluster("ab").do({ kind: "setRing", members: [{ nodeId: "x", weight: 2 }] })).toBe(
      "CLUSTER_UNKNOWN_MEMBER",
    );
  });
});

describe("after any commands", () => {
  const nodeId = fc.constantFrom(..."abcd");
  const command: fc.Arbitrary<Told | "hand over"> = fc.oneof(
    fc.record({
      kind: fc.constant("join" as const),
      clusterId: fc.constant("c1"),
      member: fc
        .tuple(nodeId, fc.constantFrom("0.1.0", today))
        .map(([id, version]) => facts(id, { version })),
    }),
    fc.record({
      kind: fc.constantFrom("activate", "leave", "return", "markDown", "remove", "evict"),
      nodeId,
    }),
    nodeId.map((id) => ({ kind: "markUp" as const, nodeId: id, incarnation: `${id}1` })),
    fc.record({ kind: fc.constant("raiseCommandVersion" as const), version: fc.constant(2) }),
    fc.record({
      kind: fc.constant("setRing" as const),
      copies: fc.integer({ min: 1, max: 3 }),
      members: fc.array(fc.record({ nodeId, weight: fc.constantFrom(1, 2) }), { maxLength: 2 }),
    }),
    fc.record({ kind: fc.constant("abort" as const), epoch: fc.nat(20), reason: fc.constant("") }),
    fc.constant("hand over" as const),
  );

  it("of old and new members, each ring has all copies that are wanted once all members know how", () => {
    fc.assert(
      fc.property(fc.array(command, { maxLength: 60 }), fc.constantFrom("0.1.0", today), (told, version) => {
        const cluster = new Cluster("ab", version);
        for (const each of told) {
          if (each === "hand over") cluster.handOver();
          // The leader repeats the hand-over of an upgrade if it was aborted.
          else if (cluster.do(each) === "ok" && each.kind === "abort")
            cluster.do({ kind: "setRing", members: [] });
          const { ring, change, parameters, commandVersion, members } = cluster.state;
          if (commandVersion === undefined) continue;
          const knowing = [...members.values()].filter(({ state }) => state !== "left");
          for (const member of knowing) expect(member.version).toBe(today);
          if (change !== undefined) continue;
          const wanted = Math.min(parameters.replicationFactor, ring.members.length);
          expect(ring.parameters.replicationFactor).toBe(wanted);
        }
      }),
      { numRuns: 1_000 },
    );
  });
});

describe("a member that has left", () => {
  const version = announcedVersion("0.3.0", 9);

  it.each([
    { kinds: ["markDown", "evict"], agreed: 9, isEvicted: true },
    { kinds: ["markDown", "evict"], agreed: 9 - 1, isEvicted: undefined },
    { kinds: ["markDown", "evict", "expel"], agreed: 9, isEvicted: undefined },
    { kinds: ["markDown", "expel"], agreed: 9, isEvicted: undefined },
    { kinds: ["leave"], agreed: 9, isEvicted: undefined },
  ] as const)("by $kinds under version $agreed has isEvicted $isEvicted", ({ kinds, agreed, isEvicted }) => {
    const cluster = new Cluster("abc", version);
    cluster.do({ kind: "raiseCommandVersion", version: agreed });
    for (const kind of kinds) expect(cluster.do({ kind, nodeId: "c" })).toBe("ok");
    cluster.handOver();
    const member = () => cluster.state.members.get("c")!;
    expect([member().state, member().isEvicted]).toEqual(["left", isEvicted]);
    cluster.do({ kind: "join", clusterId: "c1", member: facts("c", { version, incarnation: "c2" }) });
    expect([member().state, member().isEvicted]).toEqual(["joining", undefined]);
  });
});

it("changes the number of points by a hand-over, once all members are upgraded", () => {
  const cluster = new Cluster("abc");
  const change = { kind: "setRing", vnodes: 600, members: [], atMs: 1 } as const;
  expect(() => assertAgreed(cluster.state, change)).toThrow("upgrade a");
  const version = announcedVersion("0.2.0", 15);
  for (const nodeId of "abc") cluster.do({ kind: "update", member: facts(nodeId, { version }) });
  cluster.do({ kind: "raiseCommandVersion", version: 15 });
  expect(decodeCommand(encodeCommand(change))).toEqual({ is: "command", command: change });
  expect(() => encodeCommand({ ...change, vnodes: 641 })).toThrow("vnodes");
  cluster.do(change);
  expect([cluster.state.ring.parameters.vnodes, cluster.state.change?.ring.parameters.vnodes]).toEqual([
    20, 600,
  ]);
  cluster.do({ kind: "setRing", copies: 3, members: [] });
  cluster.handOver();
  cluster.handOver();
  const { ring } = decodeState(encodeState(cluster.state), 15);
  expect(ring.parameters).toMatchObject({ vnodes: 600, replicationFactor: 3 });
});

describe("the switch to sharding by host", () => {
  const change = { kind: "setRing", shardByHost: true, members: [], atMs: 1 } as const;

  function upgraded(nodeIds: string): Cluster {
    const cluster = new Cluster("abc");
    const version = announcedVersion("0.2.0", 12);
    for (const nodeId of nodeIds) cluster.do({ kind: "update", member: facts(nodeId, { version }) });
    cluster.lead();
    return cluster;
  }

  it("waits until all members are upgraded", () => {
    expect(() => assertAgreed(upgraded("ab").state, change)).toThrow("upgrade c");
    expect(() => assertAgreed(upgraded("abc").state, change)).not.toThrow();
  });

  it("takes effect after a hand-over, and outlasts other changes and a snapshot", () => {
    const cluster = upgraded("abc");
    cluster.do(change);
    expect(cluster.state.ring.parameters.shardByHost).toBeUndefined();
    cluster.do({ kind: "setRing", copies: 3, members: [] });
    cluster.handOver();
    cluster.handOver();
    const { ring } = decodeState(encodeState(cluster.state), 12);
    expect(ring.parameters).toMatchObject({ shardByHost: true, replicationFactor: 3 });
  });

  it("is not resumed after a broker's death has aborted it", () => {
    const cluster = upgraded("abc");
    cluster.do(change);
    cluster.lead("c");
    cluster.handOver();
    cluster.lead();
    cluster.handOver();
    expect(cluster.state.ring.parameters.shardByHost).toBeUndefined();
  });
});
