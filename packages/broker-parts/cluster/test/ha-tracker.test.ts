import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { ElectionsFsm, encodeClaims } from "../src/ha/elections-fsm.ts";
import { HaTracker } from "../src/ha/ha-tracker.ts";
import { type Claim, electionLimits } from "../src/ha/terms.ts";

const epochMs = 1_800_000_000_000;

/** Brokers that share a log and a clock. All times are in seconds. */
function createBrokers() {
  const machine = new ElectionsFsm();
  const clock = { now: 0 };
  const toMs = (seconds: number): number => epochMs + 1_000 * seconds;
  const start = () => {
    let frozen: ElectionsFsm["groups"] | undefined;
    const events: string[] = [];
    const tracker = new HaTracker({
      log: {
        get state() {
          return { groups: frozen ?? machine.groups };
        },
        get isCurrent() {
          return frozen === undefined;
        },
        async propose(claims) {
          if (frozen !== undefined) throw new Error("no majority");
          expect(machine.apply([{ data: encodeClaims(claims) }])).toEqual([{ ok: true }]);
        },
      },
      now: () => toMs(clock.now),
      failoverTimeoutMs: () => 30_000,
      claimed() {},
      failedOver: ({ previous, replica }) => events.push(`${previous} to ${replica}`),
      untracked: () => events.push("untracked"),
    });
    return {
      events,
      setConnected(isConnected: boolean) {
        frozen = isConnected ? undefined : new Map(machine.groups);
      },
      /** @returns the timestamps that are kept */
      async write(replica: string, now: number, times = [now], { group = "{}", fails = false } = {}) {
        clock.now = now;
        const admission = tracker.admit({
          group,
          replica,
          oldestMs: toMs(Math.min(...times)),
          newestMs: toMs(Math.max(...times)),
        });
        if (!fails) admission?.stored();
        await tracker.flush().catch((error) => expect(error.message).toBe("no majority"));
        return admission === undefined ? "retry" : times.filter((time) => admission.keeps(toMs(time)));
      },
    };
  };
  return { machine, start, one: start(), two: start() };
}

describe("the HA tracker (P16)", () => {
  it("keeps the first replica of each group until it has been silent for 30 s", async () => {
    const { one, two } = createBrokers();
    expect(await one.write("a", 0)).toEqual([0]);
    expect(await two.write("b", 1)).toEqual([]);
    expect(await two.write("b", 1, [1], { group: "other" })).toEqual([1]);
    await one.write("a", 15);
    expect(await two.write("b", 44)).toEqual([]);
    expect(await two.write("b", 45)).toEqual([45]);
    expect(await one.write("a", 46)).toEqual([]);
    expect(two.events).toEqual(["a to b"]);
  });

  it("takes from a returning replica's backlog only what the other has not covered", async () => {
    const { one, two } = createBrokers();
    await one.write("a", 0);
    for (const now of [35, 50, 65, 80]) await two.write("b", now);
    expect(await one.write("a", 90, [15, 30, 45, 60, 75, 90])).toEqual([15, 30]);
    // When it is elected again, that does not apply to the past.
    expect(await one.write("a", 120, [60, 105, 120])).toEqual([105, 120]);
  });

  it("prefers the elected replica when both replay after an outage", async () => {
    const { one, two } = createBrokers();
    await one.write("a", 0);
    expect(await two.write("b", 600, [5, 20])).toBe("retry");
    expect(await one.write("a", 604, [15, 30])).toEqual([15, 30]);
    expect(await two.write("b", 605, [5, 20, 590])).toEqual([]);
  });

  it.each([
    ["has died", []],
    ["has lost its backlog", [600, 611]],
  ])("stores the other backlog if the elected replica %s during an outage", async (_, resumed) => {
    const { one, two } = createBrokers();
    await one.write("a", 0);
    for (const now of resumed) await one.write("a", now);
    expect(await two.write("b", 611, [-10, 5, 20])).toBe("retry");
    expect(await two.write("b", 621, [-10, 5, 20])).toEqual([5, 20]);
    expect(await two.write("b", 621, [35, 590, 605])).toEqual(
      resumed.length > 0 ? [35, 590] : [35, 590, 605],
    );
  });

  it.each([
    ["fail", [20], true],
    ["have only stale markers", [], false],
  ])("replaces a replica whose writes %s", async (_, times, fails) => {
    const { one, two } = createBrokers();
    await one.write("a", 0);
    await one.write("a", 20, times, { fails });
    expect(await two.write("b", 30)).toEqual([30]);
  });

  it("replaces a replica that stays far behind, and still stores its backlog", async () => {
    const { one, two } = createBrokers();
    for (const now of [600, 615, 630, 645]) {
      expect(await one.write("a", now, [now - 600])).toEqual([now - 600]);
      expect(await two.write("b", now)).toEqual(now < 630 ? [] : [now]);
    }
    expect(await one.write("a", 650, [60, 615, 630, 650])).toEqual([60, 615]);
    expect([...one.events, ...two.events]).toEqual(["a to b"]);
  });

  it("keeps a replica that catches up in time, however often", async () => {
    const { one } = createBrokers();
    for (const [now, sent] of [
      [100, 0],
      [120, 120],
      [140, 121],
      [165, 122],
      [190, 123],
      [210, 210],
    ] as const) {
      await one.write("a", now, [sent]);
      expect(await one.write("b", now)).toEqual([]);
    }
  });

  it("is not misled by timestamps in the future", async () => {
    const { one } = createBrokers();
    await one.write("a", 0, [0, 1e9]);
    expect(await one.write("b", 1, [300])).toEqual([]);
    expect(await one.write("b", 30)).toEqual([30]);
  });

  it("elects without a majority, and records that later", async () => {
    const { one, two } = createBrokers();
    await one.write("a", 0);
    one.setConnected(false);
    for (const now of [20, 40, 60])
      expect([await one.write("a", now), await one.write("b", now + 1)]).toEqual([[now], []]);
    expect(await one.write("b", 90)).toEqual([90]);
    one.setConnected(true);
    await one.write("b", 100);
    expect(await two.write("a", 101, [80, 100])).toEqual([80]);
  });

  it("drops the claim of a broker that was cut off while the elected replica kept writing", async () => {
    const { one, two } = createBrokers();
    await two.write("a", 0);
    two.setConnected(false);
    await one.write("a", 20);
    expect(await two.write("b", 35)).toEqual([35]);
    await one.write("a", 40);
    two.setConnected(true);
    expect([await two.write("b", 50), await one.write("a", 55)]).toEqual([[], [55]]);
  });

  it("gives a restarted broker 10 s to learn of a failover", async () => {
    const { one, start } = createBrokers();
    await one.write("a", 0);
    const [joining, alone] = [start(), start()];
    for (const broker of [joining, alone]) broker.setConnected(false);
    for (const now of [35, 50]) await one.write("b", now);
    for (const broker of [joining, alone]) expect(await broker.write("a", 60, [45])).toBe("retry");
    joining.setConnected(true);
    expect(await joining.write("a", 61, [45])).toEqual([]);
    expect(await alone.write("a", 70, [45])).toEqual([45]);
  });

  it("stores surplus groups without an election, until another group is idle", async () => {
    const { one, machine } = createBrokers();
    for (let i = 0; i < electionLimits.groups; i++) await one.write("a", 0, [0], { group: `${i}` });
    expect([await one.write("a", 1), await one.write("b", 2)]).toEqual([[1], [2]]);
    expect(one.events).toEqual(["untracked", "untracked"]);
    expect([await one.write("a", 3_601), await one.write("b", 3_602)]).toEqual([[3_601], []]);
    expect(machine.groups.size).toBe(electionLimits.groups);
  });

  it("never keeps a scrape of both replicas, whenever and wherever they send it", async () => {
    const step = fc.record({
      replica: fc.constantFrom("a", "b"),
      broker: fc.constantFrom("one", "two"),
      pause: fc.nat(70),
      scrapes: fc.integer({ min: 1, max: 12 }),
      restarts: fc.nat(5),
    });
    await fc.assert(
      fc.asyncProperty(fc.array(step, { minLength: 20, maxLength: 30 }), async (steps) => {
        const brokers = createBrokers();
        const next = { a: 0, b: 0 };
        const kept: number[] = [];
        let now = 0;
        for (const { replica, broker, pause, scrapes, restarts } of steps) {
          now += pause;
          if (restarts === 0) next[replica] = Math.max(next[replica], now - (now % 10));
          const times = Array.from({ length: scrapes }, (_, i) => next[replica] + 10 * i).filter(
            (time) => time <= now,
          );
          const result = await brokers[broker].write(replica, now, times);
          if (result === "retry") continue;
          kept.push(...result);
          next[replica] += 10 * times.length;
        }
        expect(kept).toEqual([...new Set(kept)]);
      }),
    );
  });
});

describe("the state machine of elections", () => {
  it("stays bounded, and is restored exactly from its snapshot", async () => {
    const claim = fc.tuple(fc.constantFrom("a", "b"), fc.nat(30), fc.nat(20));
    await fc.assert(
      fc.asyncProperty(fc.array(claim, { minLength: 60 }), async (all) => {
        const [machine, restored] = [new ElectionsFsm(), new ElectionsFsm()];
        machine.add(
          all.map(
            ([replica, offset, length], i): Claim => ({
              group: "{}",
              replica,
              fromMs: 10 * i + offset,
              newestMs: 10 * i + offset + length,
              writtenAtMs: i,
            }),
          ),
        );
        await restored.restore(machine.snapshot().chunks());
        expect(restored.hash()).toBe(machine.hash());
        expect(machine.groups.get("{}")!.length).toBeLessThanOrEqual(electionLimits.terms);
      }),
    );
  });

  it("reads version 1, and refuses other input", async () => {
    const stored =
      '{"version":1,"claims":[{"group":"{}","replica":"a","fromMs":1,"newestMs":2,"writtenAtMs":3}]}';
    const machine = new ElectionsFsm();
    await machine.restore([Buffer.from(stored)]);
    expect(machine.apply([{ data: Buffer.from("{") }])).toMatchObject([{ ok: false }]);
    await expect(machine.restore([Buffer.from(stored.replace("1", "2"))])).rejects.toThrow(RangeError);
    expect(Buffer.from(machine.toBytes()).toString()).toBe(stored);
  });
});
