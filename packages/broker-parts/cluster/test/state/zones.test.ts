import { describe, expect, it } from "vitest";
import { nextMembershipChange } from "../../src/next-membership-change.ts";
import { applyCommand } from "../../src/state/apply-command.ts";
import {
  type ClusterState,
  decodeState,
  emptyClusterState,
  encodeState,
} from "../../src/state/cluster-state.ts";
import { type ClusterCommand, decodeCommand, encodeCommand } from "../../src/state/command.ts";
import { safeDefaultsSince } from "../../src/state/command-version.ts";
import { assertKeepsCoverage } from "../../src/state/ring-change.ts";
import { announcedVersion } from "../../src/state/version.ts";

type Untimed<Command> = Command extends ClusterCommand ? Omit<Command, "atMs"> : never;

const parameters = {
  vnodes: 8,
  hash: "crc32-fmix32",
  seed: 0,
  shardBucketMs: 3_600_000,
  replicationFactor: 3,
};

/** A member's zone is the first letter of its id. */
function facts(nodeId: string, knownVersion: number = 13) {
  const addresses = { agentAddress: "127.0.0.1:7400", peerAddress: "127.0.0.1:7401" };
  const version = announcedVersion("0.5.0", knownVersion);
  return { nodeId, incarnation: nodeId, ...addresses, zone: nodeId[0]!, weight: 1, version };
}

class Cluster {
  state: ClusterState = emptyClusterState;

  constructor(nodeIds: string, form: { zoneQuorum?: true } = { zoneQuorum: true }) {
    const [first, ...others] = nodeIds.split(" ");
    this.do({ kind: "form", clusterId: "c", scope: "local", member: facts(first!), parameters, ...form });
    this.do({ kind: "raiseCommandVersion", version: 12 });
    for (const nodeId of others) this.add(nodeId).handOver();
  }

  get covered(): string {
    return ((this.state.change?.ring ?? this.state.ring).coveredZones ?? []).join("");
  }

  /** Applies a command as a member does: from the log, to a state that may come from a snapshot. */
  do(command: Untimed<ClusterCommand>): this {
    const decoded = decodeCommand(encodeCommand({ ...command, atMs: 1 } as ClusterCommand));
    if (decoded.is !== "command") throw new Error(`the command is ${decoded.is}`);
    const restored = applyCommand(decodeState(encodeState(this.state), safeDefaultsSince), decoded.command);
    this.state = applyCommand(this.state, decoded.command);
    expect(encodeState(restored).toString()).toBe(encodeState(this.state).toString());
    return this;
  }

  add(nodeId: string): this {
    return this.do({ kind: "join", clusterId: "c", member: facts(nodeId) }).do({ kind: "activate", nodeId });
  }

  handOver(): this {
    const { ring, undrained, uncopied } = this.state.change!;
    for (const nodeId of undrained) this.do({ kind: "drained", epoch: ring.epoch, nodeId });
    for (const nodeId of uncopied)
      this.do({ kind: "copied", epoch: ring.epoch, nodeId, partitions: 0, bytes: 0 });
    return this;
  }

  confirm(nodeIds: readonly string[] = this.state.ring.unconfirmed!): this {
    for (const nodeId of nodeIds) this.do({ kind: "confirmed", epoch: this.state.ring.epoch, nodeId });
    return this;
  }
}

describe("the zone quorum", () => {
  it("applies only with three zones and three copies", () => {
    const cluster = new Cluster("x1 x2 y1");
    expect(cluster.state.ring.zoneQuorum).toBeUndefined();
    expect(cluster.add("z1").handOver().state.ring.zoneQuorum).toBe(true);
    cluster.confirm().do({ kind: "setRing", copies: 2, members: [] }).handOver();
    expect([cluster.state.zoneQuorum, cluster.state.ring.zoneQuorum, cluster.covered]).toEqual([
      true,
      undefined,
      "",
    ]);
  });

  it("is switched on by a command, once all members are upgraded", () => {
    const cluster = new Cluster("x1 y1 z1", {});
    const on = { kind: "setRing", zoneQuorum: true, members: [] } as const;
    cluster.do({ kind: "update", member: facts("y1", 12) });
    expect(() => cluster.do(on)).toThrow("upgrade y1");
    cluster.do({ kind: "update", member: facts("y1") }).do({ kind: "raiseCommandVersion", version: 13 });
    expect([cluster.state.change, cluster.state.ring.zoneQuorum]).toEqual([undefined, undefined]);
    expect(cluster.do(on).handOver().state.ring).toMatchObject({
      zoneQuorum: true,
      unconfirmed: ["x1", "y1", "z1"],
    });
  });

  it("keeps older brokers out of a cluster that was formed with it", () => {
    const join = { kind: "join", clusterId: "c", member: facts("y1", 12) } as const;
    expect(() => new Cluster("x1").do(join)).toThrow("upgrade it, too");
  });
});

describe("the covered zones (P5)", () => {
  const confirmed = (): Cluster => new Cluster("x1 x2 y1 y2 z1").confirm();

  it("begin when the last member has confirmed its copies under the current ring", () => {
    const cluster = new Cluster("x1 y1 z1").confirm(["x1", "y1"]);
    const { epoch } = cluster.state.ring;
    expect(cluster.covered).toBe("");
    cluster.add("x2");
    expect(() => cluster.confirm(["z1"])).toThrow("the ring has changed");
    cluster.handOver();
    expect(() => cluster.do({ kind: "confirmed", epoch, nodeId: "z1" })).toThrow("the ring has changed");
    expect(cluster.confirm(["x2", "z1"]).covered).toBe("");
    expect(cluster.confirm().covered).toBe("xyz");
  });

  it("outlast a new member and a new weight", () => {
    const cluster = confirmed().add("z2").handOver();
    cluster.do({ kind: "setRing", members: [{ nodeId: "x1", weight: 2 }] }).handOver();
    expect([cluster.covered, cluster.state.ring.unconfirmed]).toEqual(["xyz", undefined]);
  });

  it.each([
    ["a member moves to another zone", { members: [{ nodeId: "y2", zone: "x" }] }],
    ["the zone quorum is switched off", { members: [], zoneQuorum: false }],
  ])("end as soon as %s, also if that is aborted", (_, settings) => {
    const cluster = confirmed().do({ kind: "setRing", ...settings });
    expect(cluster.covered).toBe("");
    cluster.do({ kind: "abort", epoch: cluster.state.change!.ring.epoch, reason: "" });
    expect([cluster.covered, cluster.confirm().covered]).toEqual(["", "xyz"]);
  });

  it.each([
    [{ zoneQuorum: false }, true],
    [{ copies: 2 }, true],
    [{ members: [{ nodeId: "y2", zone: "z" }] }, true],
    [{ copies: 4 }, false],
    [{ members: [{ nodeId: "y2", weight: 2 }] }, false],
  ])("are not given up for %j while a zone is silent: %s", (settings, isRefused) => {
    const cluster = confirmed();
    const command = { kind: "setRing", members: [], atMs: 1, ...settings } as const;
    const check = (silentZone: string) => () =>
      assertKeepsCoverage(cluster.state, command, (id) => (id[0] === silentZone ? "suspect" : "alive"));
    expect(check("none")).not.toThrow();
    if (!isRefused) return expect(check("x")).not.toThrow();
    expect(check("x")).toThrow("start or remove x1, x2 first");
    cluster.do({ kind: "markDown", nodeId: "x1" }).do({ kind: "expel", nodeId: "x1" });
    expect(check("x")).toThrow("start or remove x1, x2 first");
  });

  it("shrink to the zone of a member that has left, or whose addition was aborted", () => {
    const cluster = confirmed().do({ kind: "leave", nodeId: "y2" });
    expect([cluster.covered, cluster.handOver().covered, cluster.confirm().covered]).toEqual([
      "xyz",
      "y",
      "xyz",
    ]);
    cluster.add("z2").do({ kind: "abort", epoch: cluster.state.change!.ring.epoch, reason: "" });
    expect(cluster.covered).toBe("z");
  });

  it("include a dead zone until all its members are removed", () => {
    const cluster = confirmed();
    for (const nodeId of ["x1", "x2"]) cluster.do({ kind: "markDown", nodeId }).do({ kind: "expel", nodeId });
    expect([cluster.handOver().covered, cluster.handOver().covered]).toEqual(["x", "x"]);
    expect(cluster.state.ring.zoneQuorum).toBeUndefined();
  });
});

it("the upgrade switches the zone quorum on once", () => {
  const cluster = new Cluster("a1 b1 c1", {});
  for (const nodeId of ["a1", "b1", "c1"])
    cluster.do({ kind: "update", member: facts(nodeId, safeDefaultsSince) });
  const lead = (): void => {
    for (;;) {
      const command = nextMembershipChange({
        state: cluster.state,
        leaderId: "a1",
        healthOf: () => "alive",
        answeringAs: (nodeId) => nodeId,
        caughtUp: new Set(),
        mayActivate: true,
        replaceAfterMs: 0,
        nowMs: 1,
      });
      if (command === undefined) return;
      cluster.do(command);
      if (cluster.state.change !== undefined) cluster.handOver();
    }
  };
  lead();
  expect(cluster.state.ring.zoneQuorum).toBe(true);
  cluster.do({ kind: "setRing", members: [], zoneQuorum: false }).handOver();
  lead();
  expect(cluster.state.ring.zoneQuorum).toBeUndefined();
});
