import { SeededRandom } from "@mon/raft/testing";
import { describe, expect, it } from "vitest";
import { MemberHealth } from "../src/members/member-health.ts";

const heartbeatMs = 500;
const healthy = {
  isHung: false,
  hasFailed: false,
  syncMs: 2,
  isCertificateExpired: false,
  /** The shares of the time in which the event loop is busy, and in which the process is on a core. */
  busy: 0.05,
  cpu: 0.05,
  /** The probability that a ping from or to the member takes 250 ms longer. */
  lateShare: 0,
  timesOut: false,
  acceptsConnections: true,
  makesConnections: true,
};
type Condition = typeof healthy;

/** Members that exchange heartbeats in virtual time. */
class Simulation {
  /** When the verdict of `a` about any member has changed. */
  readonly changesMs: number[] = [];
  readonly members = new Map<
    string,
    { health: MemberHealth; condition: Condition; busyMs: number; cpuMs: number }
  >();
  readonly #random: SeededRandom;
  #nowMs = 0;

  constructor(ids = "abc", seed = 1) {
    this.#random = new SeededRandom(seed, "health");
    for (const nodeId of ids) {
      const own = { condition: healthy, busyMs: 1, cpuMs: 1 };
      const health = new MemberHealth({
        nodeId,
        meters: {
          busyMs: () => own.busyMs,
          cpuMs: () => own.cpuMs,
          resources: () => ({ ...own.condition, disk: own.condition }),
        },
        isHeard: (id) => this.#reaches(nodeId, id),
        monotonicNow: () => this.#nowMs,
        changed: () => nodeId === "a" && this.changesMs.push(this.#nowMs),
      });
      health.setPeers([...ids].filter((id) => id !== nodeId));
      this.members.set(nodeId, Object.assign(own, { health }));
    }
    this.run(5);
  }

  set(ids: string, condition: Partial<Condition>): this {
    for (const id of ids) this.members.get(id)!.condition = { ...healthy, ...condition };
    return this;
  }

  /** Returns what each member thinks of one. */
  verdictsOn(id: string): (string | undefined)[] {
    return Array.from(this.members.values(), ({ health }) => health.impairmentOf(id));
  }

  run(seconds: number, beforeBeat?: () => void): this {
    for (let beat = 0; beat < (seconds * 1_000) / heartbeatMs; beat++) {
      beforeBeat?.();
      this.#nowMs += heartbeatMs;
      for (const member of this.members.values()) {
        member.busyMs += member.condition.busy * heartbeatMs;
        member.cpuMs += member.condition.cpu * heartbeatMs;
        member.health.judge(0);
      }
      for (const from of this.members.keys())
        for (const to of this.members.keys()) if (from !== to) this.#ping(from, to);
    }
    return this;
  }

  #reaches(from: string, to: string): boolean {
    return (
      this.members.get(from)!.condition.makesConnections && this.members.get(to)!.condition.acceptsConnections
    );
  }

  #ping(from: string, to: string): void {
    const [sender, { health, condition }] = [this.members.get(from)!, this.members.get(to)!];
    sender.health.notePing(to);
    if (!this.#reaches(from, to)) return;
    if (condition.timesOut) sender.health.noteTimeout(to);
    const delayMs = this.#random.next() < Math.max(sender.condition.lateShare, condition.lateShare) ? 250 : 1;
    this.#nowMs += delayMs;
    sender.health.noteResponse(to, {
      ...health.report,
      uptimeMs: BigInt(this.#nowMs),
      unreachableNodeIds: this.#reaches(to, from) ? [] : [from],
    });
    this.#nowMs -= delayMs;
  }
}

const none = [undefined, undefined, undefined];
const dead = { acceptsConnections: false, makesConnections: false };

describe.each<[cause: string, Partial<Condition>, seconds: number]>([
  ["disk_hung", { isHung: true }, 5],
  ["disk_failed", { hasFailed: true }, 5],
  ["disk_slow", { syncMs: 1_000 }, 5],
  ["certificate_expired", { isCertificateExpired: true }, 5],
  ["cpu_starved", { busy: 1, cpu: 0.05 }, 15],
  ["slow_responses", { lateShare: 0.5 }, 25],
  ["slow_responses", { timesOut: true }, 5],
])("%s, from %o", (cause, condition, seconds) => {
  it("is named by all members, lasts as long as the fault, and ends by itself", () => {
    for (let seed = 1; seed <= 5; seed++) {
      const cluster = new Simulation("abc", seed).set("c", condition).run(seconds);
      expect(cluster.verdictsOn("c")).toEqual([cause, cause, cause]);
      expect([cluster.verdictsOn("a"), cluster.verdictsOn("b")]).toEqual([none, none]);
      expect(cluster.run(120).set("c", {}).run(60).verdictsOn("c")).toEqual(none);
      expect(cluster.changesMs).toHaveLength(2);
    }
  });
});

it("a member stays impaired while another one restarts and has no verdict yet", () => {
  const cluster = new Simulation().set("a", { isHung: true }).run(10);
  const { health } = cluster.members.get("c")!;
  health.setPeers([]);
  health.setPeers(["a", "b"]);
  expect(cluster.run(10).changesMs).toHaveLength(1);
});

it("a member with a slow disk is excluded although calls to all members time out", () => {
  const cluster = new Simulation().set("ab", { timesOut: true }).set("c", { timesOut: true, syncMs: 1_000 });
  expect(cluster.run(60).verdictsOn("c")).toEqual(["disk_slow", "disk_slow", "disk_slow"]);
  expect(cluster.changesMs).toHaveLength(1);
});

describe("no member is excluded", () => {
  it.each<Partial<Condition>>([
    { syncMs: 900 },
    { busy: 1, cpu: 0.05 },
    { lateShare: 0.6 },
    { timesOut: true },
    { isCertificateExpired: true },
  ])("while all have %o", (condition) => {
    for (const ids of ["abc", "abcde"])
      expect(new Simulation(ids).set(ids, condition).run(120).set(ids, {}).run(60).changesMs).toEqual([]);
  });

  it("for being busy", () => {
    expect(
      new Simulation().set("c", { busy: 1, cpu: 1, lateShare: 1, timesOut: true }).run(60).changesMs,
    ).toEqual([]);
  });

  it("for one outage", () => {
    expect(new Simulation().set("c", dead).run(60).set("c", {}).run(30).changesMs).toEqual([]);
  });

  it("if the rest would be no majority", () => {
    expect(new Simulation("ab").set("b", { syncMs: 1_000 }).run(60).changesMs).toEqual([]);
    expect(new Simulation().set("b", dead).set("c", { syncMs: 1_000 }).run(60).changesMs).toEqual([]);
  });
});

it.each<Partial<Condition>>([dead, { syncMs: 600 }])(
  "a slow member returns when another gets %o",
  (condition) => {
    const cluster = new Simulation().set("c", { syncMs: 1_000 }).run(10).set("b", condition).run(5);
    expect(["b", "c"].map((id) => cluster.verdictsOn(id)[0])).toEqual([undefined, undefined]);
    expect(cluster.changesMs).toHaveLength(2);
  },
);

it("a member that fails only while it has work is tried less and less often", () => {
  const cluster = new Simulation();
  cluster.run(1_200, () => cluster.set("c", { timesOut: cluster.verdictsOn("c")[0] === undefined }));
  const returns = Math.floor(cluster.changesMs.length / 2);
  expect(returns).toBe(5);
});

it("a member with connections in one direction is named by the side that gets responses", () => {
  expect(new Simulation().set("c", { acceptsConnections: false }).run(12).verdictsOn("c")).toEqual([
    undefined,
    undefined,
    "one_way_link",
  ]);
  expect(new Simulation().set("c", { makesConnections: false }).run(12).verdictsOn("c")).toEqual([
    "one_way_link",
    "one_way_link",
    undefined,
  ]);
});

it("a silent member keeps a cause only if its certificate has expired", () => {
  const cluster = new Simulation().set("c", { isHung: true }).run(5).set("c", dead).run(12);
  cluster.members.get("a")!.health.noteFailedPing("c", "certificate has expired");
  expect(cluster.run(1).verdictsOn("c")).toEqual(["certificate_expired", undefined, undefined]);
});
