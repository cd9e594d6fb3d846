import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { encodeHostsCommand, type HostMonitor } from "../../src/hosts.ts";
import { recordOf } from "../../src/registry/host-record.ts";
import type { FeedItem } from "../../src/registry/transition-feed.ts";
import { Brokers } from "../support/brokers.ts";

const round = 30_000;
const hostIds = (count: number): string[] => Array.from({ length: count }, (_, i) => `host-${i}`);

/** One broker, whose hosts are healthy. */
async function alone(count: number, options = {}): Promise<Brokers> {
  const world = new Brokers(["a"], () => "a", options);
  world.start();
  for (const id of hostIds(count)) world.report(id);
  await world.clock.advance(2 * round + 5_000);
  return world;
}

function states(monitor: HostMonitor): Record<string, number> {
  return Object.fromEntries(monitor.page().byState);
}

/** Returns a summary of the transitions that a feed has published so far. */
function told(monitor: HostMonitor): string[] {
  const lines: string[] = [];
  const line = (item: FeedItem): string =>
    item.is === "missed"
      ? `missed ${item.count}`
      : `${item.transition.key}: ${item.transition.from} → ${item.transition.to}, ${item.transition.reason}`;
  void (async () => {
    for await (const item of monitor.watch()) lines.push(line(item));
  })();
  return lines;
}

describe("a host that only reports", () => {
  /** Hosts that report every ten seconds, as those do that are given. */
  async function reporting(): Promise<{
    world: Brokers;
    monitor: HostMonitor;
    report: (ids: readonly string[], ms: number) => Promise<void>;
  }> {
    const world = new Brokers(["a"], () => "a", {}, []);
    const { monitor } = world.broker("a");
    world.start();
    const ids = ["web-1", "web-2"];
    for (const id of ids) world.report(id);
    const report = async (reporting: readonly string[], ms: number): Promise<void> => {
      for (let sinceMs = 0; sinceMs < ms; sinceMs += 10_000) {
        await world.clock.advance(10_000);
        for (const id of reporting) monitor.reported(id, { atMs: world.clock.now() });
      }
    };
    await report(ids, 60_000);
    return { world, monitor, report };
  }

  it("is healthy while it does, down when it stops, and healthy again when it returns", async () => {
    const { world, monitor, report } = await reporting();
    expect(states(monitor)).toEqual({ healthy: 2 });
    const lastMs = world.clock.now();
    await report(["web-1"], 30_000);
    const down = monitor.host("web-2");
    expect(down).toMatchObject({ state: "down", sinceMs: lastMs, lastReportMs: lastMs });
    expect(down?.transitions.at(-1)).toMatchObject({
      reason: "its reports stopped",
      evidence: `no report since ${new Date(lastMs).toISOString()}, usually every 10 s`,
    });
    await report(["web-1", "web-2"], 20_000);
    expect(states(monitor)).toEqual({ healthy: 2 });
    await world[Symbol.asyncDispose]();
  });

  it("is degraded, and not down, when only its heartbeats stop (P10)", async () => {
    const { world, monitor, report } = await reporting();
    monitor.heartbeat("web-1", world.clock.now());
    const lines = told(monitor);
    await report(["web-1", "web-2"], 600_000);
    expect(lines.at(-1)).toBe("web-1: suspect → degraded, it sends reports, but no heartbeats");
    await world[Symbol.asyncDispose]();
  });

  it("is deleted when it stops after it was unregistered, even if it goes on for a while", async () => {
    const { world, monitor, report } = await reporting();
    expect(monitor.unsee("web-2", "api")).toBe(true);
    await report(["web-1", "web-2"], 60_000);
    const lines = told(monitor);
    await report(["web-1"], 60_000);
    expect([monitor.host("web-2"), lines]).toEqual([undefined, []]);
    await world[Symbol.asyncDispose]();
  });

  it("is known after a restart, and down when it does not return", async () => {
    const { world, monitor } = await reporting();
    const records = [...monitor.hosts].map((host) => recordOf(host));
    const next = new Brokers(["a"], () => "a", {}, []);
    const data = encodeHostsCommand({ atMs: 0, put: records, forget: [] });
    next.broker("a").fsm.apply([{ index: 1, term: 1, type: "command", data }] as never);
    next.start();
    await next.clock.advance(14 * 60_000);
    expect(states(next.broker("a").monitor)).toEqual({ suspect: 2 });
    await next.clock.advance(2 * 60_000);
    expect(states(next.broker("a").monitor)).toEqual({ down: 2 });
    await Promise.all([world[Symbol.asyncDispose](), next[Symbol.asyncDispose]()]);
  });
});

describe("when the clock is set", () => {
  const day = 86_400_000;

  /** Hosts that send heartbeats, and one that is down. */
  async function beating(): Promise<{
    world: Brokers;
    monitor: HostMonitor;
    beat: (ms: number) => Promise<void>;
  }> {
    const world = new Brokers(["a"], () => "a", {}, []);
    const { monitor } = world.broker("a");
    world.start();
    const ids = ["web-1", "web-2"];
    for (const hostId of [...ids, "gone"]) {
      monitor.see({ source: "report", hostId, leaseMs: 2 * day, atMs: world.clock.now() });
      monitor.heartbeat(hostId, world.clock.now());
    }
    const beat = async (ms: number): Promise<void> => {
      for (let sinceMs = 0; sinceMs < ms; sinceMs += round) {
        await world.clock.advance(round);
        for (const hostId of ids) monitor.heartbeat(hostId, world.clock.now());
      }
    };
    await beat(5 * round);
    expect(states(monitor)).toMatchObject({ healthy: 2, down: 1 });
    return { world, monitor, beat };
  }

  it.each([
    ["ahead by an hour", 3_600_000],
    ["ahead by 30 days", 30 * day],
    ["back by 30 days", -30 * day],
  ])("%s, no host is late because of that, and silence is noticed as soon as before", async (_, byMs) => {
    const { world, monitor, beat } = await beating();
    const lines = told(monitor);
    world.clock.set(world.clock.now() + byMs);
    await beat(3 * round);
    expect(lines).toEqual([]);
    await world.clock.advance(4 * round);
    expect(lines.filter((line) => line.includes("→ down"))).toHaveLength(2);
    await world[Symbol.asyncDispose]();
  });

  it("the alarm of a mass failure keeps its age", async () => {
    await using world = await alone(10);
    const { monitor } = world.broker("a");
    for (const id of hostIds(10)) world.dead.add(id);
    await world.clock.advance(4 * round);
    expect(monitor.alarm).toBeDefined();
    world.clock.set(world.clock.now() - 30 * day);
    expect(world.clock.now() - monitor.alarm!.sinceMs).toBeLessThanOrEqual(4 * round);
    world.dead.clear();
    await world.clock.advance(12 * round);
    expect(monitor.alarm).toBeUndefined();
  });
});

describe("a host", () => {
  it("is registered by its first report, checked, down after three failures and healthy after two successes", async () => {
    await using world = new Brokers(["a"], () => "a");
    const { monitor, probed } = world.broker("a");
    world.start();
    const lines = told(monitor);
    world.report("web");
    while (probed.length < 2) await world.clock.advance(1_000);
    world.dead.add("web");
    await world.clock.advance(3 * round);
    world.dead.clear();
    await world.clock.advance(2 * round + 1_000);
    expect(lines).toEqual([
      "web: undefined → registered, nothing is known of its health",
      "web: registered → healthy, all checks pass",
      "web: healthy → down, a check fails",
      "web: down → healthy, all checks pass",
    ]);
    expect(
      monitor
        .host("web")
        ?.strip.map(({ status }) => status[0])
        .join(""),
    ).toBe("ppcccpp");
    expect(world.broker("a").fsm.record("web")).toMatchObject({
      state: "healthy",
      reason: "all checks pass",
    });
  });

  it("that is listed and never answers is down after three failures, whether it has a name or not", async () => {
    await using world = new Brokers(["a"], () => "a");
    const { monitor } = world.broker("a");
    world.start();
    const lines = told(monitor);
    for (const host of [{ hostId: "db-1" }, { address: "db-2:9100" }])
      monitor.see({ source: "file", ...host, atMs: world.clock.now() });
    world.dead.add("db-1").add("db-2");
    await world.clock.advance(3 * round + 6_000);
    expect(lines.sort()).toEqual([
      "[db-2:9100]: registered → down, a check fails",
      "[db-2:9100]: undefined → registered, nothing is known of its health",
      "db-1: registered → down, a check fails",
      "db-1: undefined → registered, nothing is known of its health",
    ]);
    world.dead.clear();
    await world.clock.advance(2 * round + 6_000);
    expect(states(monitor)).toEqual({ healthy: 2 });
  });

  it("is down when its heartbeats are missing, within a few seconds of three", async () => {
    await using world = await alone(1);
    const { monitor } = world.broker("a");
    const beganMs = world.clock.now();
    monitor.heartbeat("host-0", beganMs);
    await world.clock.advance(89_000);
    expect(monitor.host("host-0")?.state).toBe("suspect");
    await world.clock.advance(7_000);
    const fall = monitor.host("host-0")!;
    expect([fall.state, fall.transitions.at(-1)?.reason]).toEqual(["down", "its heartbeat is overdue"]);
    expect(fall.sinceMs - beganMs).toBeLessThanOrEqual(95_000);
  });

  it("never shows noise of fewer than three failures in a row", async () => {
    await fc.assert(
      fc.asyncProperty(
        fc.array(fc.integer({ min: 0, max: 2 }), { minLength: 5, maxLength: 15 }),
        async (bursts) => {
          const world = await alone(1);
          const lines = told(world.broker("a").monitor);
          for (const failures of bursts) {
            world.dead.add("host-0");
            await world.clock.advance(failures * round);
            world.dead.clear();
            await world.clock.advance(round);
          }
          expect(lines).toEqual([]);
          await world[Symbol.asyncDispose]();
        },
      ),
      { numRuns: 20 },
    );
  });

  it("that becomes known, and is restarted once, is not flapping", async () => {
    await using world = new Brokers(["a"], () => "a", {}, []);
    const { monitor, fsm } = world.broker("a");
    world.start();
    const address = "10.0.0.1:7410";
    for (const more of [{}, { hostId: "web" }, { hostId: "web", source: "report" as const }]) {
      monitor.see({ source: "scan", address, atMs: world.clock.now(), ...more });
      await world.clock.advance(2_000);
    }
    monitor.heartbeat("web", world.clock.now());
    await world.clock.advance(100_000);
    monitor.heartbeat("web", world.clock.now());
    await world.clock.advance(11_000);
    expect(monitor.host("web")?.transitions.map(({ to }) => to)).toEqual([
      "discovered",
      "identified",
      "registered",
      "healthy",
      "suspect",
      "down",
      "healthy",
    ]);
    expect(fsm.record("web")).toMatchObject({ state: "healthy", isFlapping: false });
  });

  it("that was deleted is not checked, has no record, and does not come back by delayed records", async () => {
    await using world = await alone(3);
    const { monitor, fsm, probed } = world.broker("a");
    expect(fsm.size).toBe(3);
    monitor.unsee("host-1", "report");
    // A snapshot of another broker, before the message that ends it.
    monitor.agreedOn(undefined);
    probed.length = 0;
    await world.clock.advance(2 * round);
    expect([fsm.size, monitor.stats().mine, monitor.stats().hosts]).toEqual([2, 2, 2]);
    expect(new Set(probed)).toEqual(new Set(["host-0", "host-2"]));
    world.report("host-1");
    await world.clock.advance(2 * round);
    expect([fsm.size, monitor.stats().mine]).toEqual([3, 3]);
  });

  it("that is forgotten is deleted on all brokers", async () => {
    const world = new Brokers(["a", "b"], () => "a", { registry: { forgetAfterMs: 300_000 } });
    world.start();
    world.report("web");
    world.dead.add("web");
    await world.clock.advance(120_000);
    expect(states(world.broker("b").monitor)).toEqual({ down: 1 });
    const lines = told(world.broker("a").monitor);
    await world.clock.advance(400_000);
    expect(lines).toEqual(["web: down → forgotten, down for long"]);
    for (const { monitor, fsm } of world.brokers) expect([monitor.stats().hosts, fsm.size]).toEqual([0, 0]);
    await world[Symbol.asyncDispose]();
  });

  it("that one broker knows by address and another by id is one host", async () => {
    await using world = new Brokers(["a", "b"], (key) => (key.startsWith("[") ? "a" : "b"));
    world.start();
    const [a, b] = [world.broker("a").monitor, world.broker("b").monitor];
    a.see({ source: "scan", address: "10.0.0.1:7410", atMs: world.clock.now() });
    await world.clock.advance(20_000);
    expect(b.page().hosts.map(({ key }) => key)).toEqual(["[10.0.0.1:7410]"]);
    const sighting = {
      source: "scan",
      address: "10.0.0.1:7410",
      hostId: "web",
      atMs: world.clock.now(),
    } as const;
    expect(a.see(sighting)).toBe("b");
    b.see(sighting);
    await world.clock.advance(40_000);
    for (const { monitor, fsm } of world.brokers)
      expect([monitor.page().hosts.map(({ key }) => key), fsm.size]).toEqual([["web"], 1]);
  });
});

describe("brokers", () => {
  const half = (key: string): string => (Number(key.split("-")[1]) % 2 === 0 ? "a" : "b");

  it("watch only their own hosts, and know the records of the others", async () => {
    await using world = new Brokers(["a", "b"], half);
    world.start();
    const lines = told(world.broker("b").monitor);
    for (const id of hostIds(6)) world.report(id);
    await world.clock.advance(90_000);
    expect(new Set(world.broker("a").probed)).toEqual(new Set(["host-0", "host-2", "host-4"]));
    for (const { monitor } of world.brokers) expect(states(monitor)).toEqual({ healthy: 6 });
    expect(lines).toContain("host-0: registered → healthy, all checks pass");
    expect(world.broker("a").monitor.see({ source: "report", hostId: "host-1", atMs: 0 })).toBe("b");
  });

  it.each([
    ["by hand-over", true, 1],
    ["by a hand-over that is there before the ring has changed", "early", 1],
    ["when the one before is gone without a word", false, 3],
  ])("continue the counts of the last owner, %s", async (_, handsOver, roundsToFall) => {
    await using world = new Brokers(["a", "b"], () => "a");
    world.handsOver = handsOver !== false;
    world.start();
    world.report("web");
    await world.clock.advance(90_000);
    // Just after a check, so that rounds are whole.
    world.refusing.add("web");
    while (world.broker("a").monitor.host("web")?.checks.get("tcp")?.failures !== 2)
      await world.clock.advance(1_000);
    await world.reshare(() => "b", handsOver === "early" ? 100 : 0);
    const lines = told(world.broker("b").monitor);
    const back = told(world.broker("a").monitor);
    await world.clock.advance((roundsToFall - 1) * round);
    expect(lines).toEqual([]);
    await world.clock.advance(round + 1_000);
    expect(lines).toEqual(["web: healthy → down, a check fails"]);
    // The host returns to the first broker, which must not mark it as healthy before two successes.
    await world.clock.advance(20_000);
    expect(back).toEqual(["web: healthy → down, a check fails"]);
    world.refusing.clear();
    await world.reshare(() => "a");
    await world.clock.advance(round - 2_000);
    expect(back).toHaveLength(1);
    await world.clock.advance(round + 3_000);
    expect(back.slice(1)).toEqual(["web: down → healthy, all checks pass"]);
  });

  it.each([
    ["ends when it would have, by hand-over", true, 60_000],
    ["starts again when the one before has gone silent", false, 100_000],
  ])("keep to a lease from another broker: it %s", async (_, handsOver, holdsMs) => {
    await using world = new Brokers(["a", "b"], () => "a", {}, []);
    world.handsOver = handsOver;
    world.start();
    const atMs = world.clock.now();
    world.broker("a").monitor.see({ source: "api", hostId: "db", leaseMs: 100_000, atMs });
    await world.clock.advance(40_000);
    await world.reshare(() => "b");
    const { monitor } = world.broker("b");
    await world.clock.advance(holdsMs - 2_000);
    expect(monitor.host("db")?.state).toBe("registered");
    await world.clock.advance(8_000);
    expect(monitor.host("db")).toBeUndefined();
    await world.clock.advance(10_000);
    expect(world.broker("a").fsm.size).toBe(0);
  });

  it("correct records of their hosts that another broker wrote", async () => {
    await using world = new Brokers(["a", "b"], () => "a");
    world.start();
    world.report("web");
    await world.clock.advance(90_000);
    const { fsm } = world.broker("a");
    const put = [{ ...fsm.record("web")!, state: "down" as const }];
    const data = encodeHostsCommand({ atMs: world.clock.now(), put, forget: [] });
    for (const each of world.brokers) each.fsm.apply([{ index: 1, term: 1, type: "command", data }] as never);
    expect(states(world.broker("b").monitor)).toEqual({ down: 1 });
    await world.clock.advance(11_000);
    expect(states(world.broker("b").monitor)).toEqual({ healthy: 1 });
  });

  it("show the record of a host that they give up, even if it changed while they watched the host", async () => {
    await using world = new Brokers(["a", "b"], () => "a");
    world.start();
    world.report("web");
    await world.clock.advance(2_000);
    const { monitor, fsm } = world.broker("a");
    expect(states(monitor)).toEqual({ registered: 1 });
    // Broker b was out of the ring for a moment, and its record is committed just before it returns.
    const put = [{ ...fsm.record("web")!, state: "healthy" as const, reason: "all checks pass" }];
    const data = encodeHostsCommand({ atMs: world.clock.now(), put, forget: [] });
    for (const each of world.brokers) each.fsm.apply([{ index: 1, term: 1, type: "command", data }] as never);
    world.handsOver = false;
    await world.reshare(() => "b");
    await world.clock.advance(2 * round);
    for (const { monitor } of world.brokers) expect(states(monitor)).toEqual({ healthy: 1 });
  });

  it("keep a new host that gets another owner before it is replicated", async () => {
    await using world = new Brokers(["a", "b"], () => "a");
    world.start();
    world.broker("a").monitor.see({ source: "file", hostId: "web", atMs: world.clock.now() });
    await world.reshare(() => "b");
    await world.clock.advance(3 * round);
    expect(world.broker("b").probed).toContain("web");
    for (const { monitor } of world.brokers) expect(states(monitor)).toEqual({ healthy: 1 });
  });

  it("agree on a deleted host that gets another owner before the deletion is replicated", async () => {
    await using world = new Brokers(["a", "b"], () => "a");
    world.start();
    world.report("web");
    await world.clock.advance(3 * round);
    world.broker("a").monitor.unsee("web", "report");
    await world.reshare(() => "b");
    await world.clock.advance(round);
    expect(states(world.broker("a").monitor)).toEqual(states(world.broker("b").monitor));
  });

  it("show a lost broker's host as suspect when it has not reported within an interval of the loss (P10)", async () => {
    await using world = new Brokers(["a", "b", "c"], () => "a", {}, []);
    const [lost, next] = [world.broker("a").monitor, world.broker("b").monitor];
    world.handsOver = false;
    world.start();
    for (let i = 0; i < 6; i++) {
      await world.clock.advance(10_000);
      for (const hostId of ["dead", "live"]) {
        lost.see({ source: "report", hostId, kind: "machine", atMs: world.clock.now() });
        lost.reported(hostId, { atMs: world.clock.now() });
      }
    }
    await lost.stop();
    world.lostPeers = 1;
    await world.clock.advance(10_000);
    const lines = told(next);
    next.reshare(() => "b");
    next.reported("live", { atMs: world.clock.now() });
    await world.clock.advance(2_000);
    expect(lines).toEqual(["dead: healthy → suspect, its reports are late"]);
  });

  it("wait a whole heartbeat interval when they take over a host without a handover", async () => {
    await using world = new Brokers(["a", "b"], () => "a", {}, []);
    world.handsOver = false;
    world.start();
    world.report("web");
    world.broker("a").monitor.heartbeat("web", world.clock.now());
    await world.clock.advance(40_000);
    const lines = told(world.broker("b").monitor);
    await world.reshare(() => "b");
    await world.clock.advance(40_000);
    expect(lines).toEqual([]);
    await world.clock.advance(60_000);
    expect(lines).toEqual([
      "web: healthy → suspect, its heartbeat is late",
      "web: suspect → down, its heartbeat is overdue",
    ]);
  });
});

describe("a broker that does not trust its results", () => {
  it("asks the others about hosts that it has never reached", async () => {
    await using world = new Brokers(["a", "b"], () => "a");
    world.start();
    const { monitor } = world.broker("a");
    for (const hostId of hostIds(20)) {
      monitor.see({ source: "file", hostId, atMs: world.clock.now() });
      world.dead.add(`a>${hostId}`);
    }
    world.dead.add("host-3");
    await world.clock.advance(6 * round);
    expect(states(monitor)).toEqual({ suspect: 19, down: 1 });
    expect(monitor.host("host-3")?.state).toBe("down");
  });

  it("keeps a host suspect that another broker finds up", async () => {
    await using world = new Brokers(["a", "b"], () => "a");
    world.start();
    for (const id of hostIds(20)) world.report(id);
    await world.clock.advance(90_000);
    const { monitor } = world.broker("a");
    for (const id of hostIds(15)) world.dead.add(`a>${id}`);
    await world.clock.advance(6 * round);
    expect(states(monitor)).toEqual({ healthy: 5, suspect: 15 });
    expect(monitor.doubt?.reason).toBe("other brokers have not confirmed the failure");
    expect(monitor.host("host-0")?.transitions.at(-1)?.reason).toBe("a check fails; not confirmed");
    // One of the hosts really is dead.
    world.dead.add("host-3");
    await world.clock.advance(4 * round);
    expect(states(monitor)).toEqual({ healthy: 5, suspect: 14, down: 1 });
    world.dead.clear();
    await world.clock.advance(8 * round);
    expect([states(monitor), monitor.doubt]).toEqual([{ healthy: 20 }, undefined]);
  });

  it("because of a late event loop waits for five minutes at most (P11)", async () => {
    await using world = await alone(20);
    world.lagMs.set("a", 500);
    world.dead.add("host-1");
    await world.clock.advance(11 * round);
    expect(states(world.broker("a").monitor)).toEqual({ healthy: 19, suspect: 1 });
    await world.clock.advance(2 * round + 2_000);
    expect(states(world.broker("a").monitor)).toEqual({ healthy: 19, down: 1 });
  });
});

describe("when many hosts fail at once", () => {
  it.each([2, 8])("%i of 20 are down without delay, because the others respond", async (count) => {
    await using world = await alone(20);
    const { monitor } = world.broker("a");
    for (const id of hostIds(count)) world.dead.add(id);
    await world.clock.advance(3 * round + 1_000);
    expect([states(monitor), monitor.alarm]).toEqual([{ healthy: 20 - count, down: count }, undefined]);
  });

  it.each([
    [{ silence: { silentShareMax: 0.15 } }, 8, "suspect"],
    [{ silence: { silentShareMax: 0.9 } }, 8, "down"],
    [{ silence: { silentHostsMin: 21 } }, 20, "down"],
  ])("with %j, %i of 20 are %s at first, and down after five minutes", async (options, count, state) => {
    await using world = await alone(20, options);
    for (const id of hostIds(count)) world.dead.add(id);
    await world.clock.advance(4 * round);
    expect(states(world.broker("a").monitor)[state]).toBe(count);
    await world.clock.advance(300_000);
    expect(states(world.broker("a").monitor).down).toBe(count);
  });

  it("by refusing connections, all are down without delay (P11)", async () => {
    await using world = await alone(20);
    world.lagMs.set("a", 500);
    for (const id of hostIds(20)) world.refusing.add(id);
    await world.clock.advance(3 * round + 1_000);
    expect(states(world.broker("a").monitor)).toEqual({ down: 20 });
  });

  it("the alarm counts all of them, and they go down together after five minutes (P11, P12)", async () => {
    await using world = await alone(20);
    const { monitor } = world.broker("a");
    for (const id of hostIds(20)) world.dead.add(id);
    await world.clock.advance(11 * round);
    expect(states(monitor)).toEqual({ suspect: 20 });
    expect(monitor.alarm).toMatchObject({ failing: 20, of: 20 });
    await world.clock.advance(2 * round);
    expect([states(monitor), monitor.alarm]).toEqual([{ down: 20 }, undefined]);
    expect(new Set(Array.from(monitor.hosts, ({ sinceMs }) => sinceMs)).size).toBe(1);
  });

  it("an override also applies to those that fail in the next two minutes", async () => {
    await using world = await alone(20);
    const { monitor } = world.broker("a");
    expect(monitor.force()).toBe(0);
    for (const id of hostIds(20)) world.dead.add(id);
    await world.clock.advance(3 * round + 1_000);
    expect(states(monitor)).toEqual({ down: 20 });
  });

  it("and the broker does not trust itself, they are marked as down after an override", async () => {
    await using world = await alone(20);
    const { monitor } = world.broker("a");
    for (const id of hostIds(18)) world.dead.add(id);
    await world.clock.advance(4 * round);
    expect([states(monitor), monitor.doubt?.isCutOff]).toEqual([{ healthy: 2, suspect: 18 }, true]);
    expect(monitor.force()).toBe(18);
    expect([states(monitor), monitor.alarm]).toEqual([{ healthy: 2, down: 18 }, undefined]);
  });

  it("and recover, the alarm ends, and a host that is still failing goes down", async () => {
    await using world = await alone(20);
    const { monitor } = world.broker("a");
    for (const id of hostIds(20)) world.dead.add(id);
    await world.clock.advance(4 * round);
    world.dead.clear();
    world.dead.add("host-0");
    await world.clock.advance(2 * round + 6_000);
    expect([states(monitor), monitor.alarm]).toEqual([{ healthy: 19, suspect: 1 }, undefined]);
    await world.clock.advance(6 * round);
    expect(states(monitor)).toEqual({ healthy: 19, down: 1 });
  });

  it("those that another broker finds down, too, are marked as down at once", async () => {
    await using world = new Brokers(["a", "b"], () => "a");
    world.start();
    for (const id of hostIds(20)) world.report(id);
    await world.clock.advance(90_000);
    for (const id of hostIds(8)) world.dead.add(id);
    for (const id of hostIds(12).slice(8)) world.dead.add(`a>${id}`);
    await world.clock.advance(4 * round);
    for (const { monitor } of world.brokers)
      expect(states(monitor)).toEqual({ healthy: 8, suspect: 4, down: 8 });
    expect(world.broker("a").monitor.doubt).toBeDefined();
  });

  it("those that were never up are marked as down at once, without an alarm", async () => {
    await using world = await alone(10);
    const { monitor } = world.broker("a");
    for (const hostId of hostIds(30).slice(10)) {
      monitor.see({ source: "file", hostId, atMs: world.clock.now() });
      world.dead.add(hostId);
    }
    await world.clock.advance(3 * round + 6_000);
    expect([states(monitor), monitor.alarm, monitor.doubt]).toEqual([
      { healthy: 10, down: 20 },
      undefined,
      undefined,
    ]);
  });

  it("because they were removed on purpose, there is no alarm", async () => {
    await using world = await alone(20);
    const { monitor } = world.broker("a");
    for (const id of hostIds(15)) monitor.unsee(id, "report");
    world.dead.add("host-19");
    await world.clock.advance(4 * round);
    expect([states(monitor), monitor.alarm]).toEqual([{ healthy: 4, down: 1 }, undefined]);
  });
});

it("a monitor leaves no timer behind, and its watchers end", async () => {
  const world = await alone(5);
  const items = world.broker("a").monitor.watch();
  const next = items.next();
  await world[Symbol.asyncDispose]();
  await world[Symbol.asyncDispose]();
  expect([world.clock.timers, (await next).done]).toEqual([0, true]);
});
