import { describe, expect, it } from "vitest";
import { ElectionsFsm, HaTracker, TargetElections, type TargetWrite } from "../src/internal-ha.ts";

const epochMs = 1_800_000_000_000;

/** A replica that scrapes a target. All times are in seconds. */
interface Scraper extends Pick<TargetWrite, "replica" | "target" | "isUpKept"> {
  readonly series?: number[] | ((second: number) => number[]);
  readonly interval?: number;
  readonly offset?: number;
  readonly delay?: number;
}

describe.each<[string, (replica: string, request: number) => number]>([
  ["one broker", () => 0],
  ["a broker for each replica", (replica) => replica.charCodeAt(0) % 3],
  ["a load balancer", (_, request) => Math.floor(request * Math.SQRT2 * 7) % 3],
])("with %s", (_, route) => {
  function createCluster() {
    const machine = new ElectionsFsm();
    let [now, requests] = [0, 0];
    const deps = {
      now: () => epochMs + 1_000 * now,
      monotonicNow: () => 1_000 * now,
      failoverTimeoutMs: () => 30_000,
    };
    const brokers = [0, 1, 2].map(() => {
      const tracker = new HaTracker({
        ...deps,
        log: {
          groups: machine.groups,
          isCurrent: true,
          propose: async (claims) => machine.add(claims),
        },
        claimed() {},
        failedOver() {},
        untracked() {},
      });
      return { tracker, targets: new TargetElections(tracker, deps) };
    });
    async function send({ delay = 0, series: sent = [1], ...scraper }: Scraper): Promise<number> {
      const series = Array.isArray(sent) ? sent : sent(now - delay);
      const { tracker, targets } = brokers[route(scraper.replica, requests++)]!;
      const timestampMs = deps.now() - 1_000 * delay;
      const write = { ...scraper, series, group: "{}", oldestMs: timestampMs, newestMs: timestampMs };
      const ofGroup = tracker.admit(write)!;
      const admission = targets.admit(write, ofGroup)!;
      const kept = series.filter((hash) => (admission.ofSeries?.(hash) ?? admission).keeps(timestampMs));
      if (kept.length === 0) return 0;
      for (const each of [ofGroup, admission]) each.stored();
      await tracker.flush();
      return kept.length;
    }
    return {
      machine,
      losses: () => brokers.flatMap(({ targets }) => targets.losses()),
      groups: () => brokers[0]!.tracker.activeGroups().length,
      /** Replica a stays elected for the group. @returns how many samples of each scraper were kept */
      async run(seconds: number, ...scrapers: Scraper[]): Promise<number[]> {
        const kept = scrapers.map(() => 0);
        for (const end = now + seconds; now < end; now += 5) {
          await send({ replica: "a", target: "other" });
          for (const [i, scraper] of scrapers.entries())
            if (now % (scraper.interval ?? 10) === (scraper.offset ?? 0)) kept[i]! += await send(scraper);
          for (const { tracker, targets } of brokers) {
            await tracker.flush();
            await targets.check(async (all) =>
              brokers.map((other) => all.map((each) => other.targets.respond(each))),
            );
          }
        }
        return kept;
      },
    };
  }
  const [a, b, c] = [
    { replica: "a", target: "db" },
    { replica: "b", target: "db" },
    { replica: "c", target: "db" },
  ];

  it.each([10, 60, 300])(
    "a healthy pair with an interval of %i s needs no further election",
    async (interval) => {
      const { run, losses, machine } = createCluster();
      const scrapers = [
        { ...a, interval, offset: interval - 5 },
        { ...b, interval },
      ];
      for (let i = 0; i < 6; i++)
        expect([await run(300, ...scrapers), losses()]).toEqual([[300 / interval, 0], []]);
      expect(machine.groups.size).toBe(1);
    },
  );

  it("a target fails over on its own, and returns to its group's replica", async () => {
    const { run, losses, groups } = createCluster();
    await run(100, a, b);
    await run(100, b);
    expect([await run(100, b, c), groups(), losses()]).toEqual([[10, 0], 2, []]);
    expect([await run(100, a, b), groups()]).toEqual([[9, 1], 1]);
    await run(150, c);
    expect(await run(100, b, c)).toEqual([0, 10]);
  });

  it("the target of another shard is stored once, and its loss is listed for ten minutes", async () => {
    const { run, losses } = createCluster();
    await run(150, b);
    expect(losses()).toContainEqual({ target: "{} db", isElected: true });
    expect([await run(700, c, b), losses()]).toEqual([[0, 70], []]);
    expect((await run(100, c))[0]).toBeGreaterThanOrEqual(5);
  });

  it("a target with its own election and a long interval is stored once", async () => {
    const { run } = createCluster();
    const scrapers = [
      { ...b, interval: 120 },
      { ...c, interval: 120, offset: 60 },
    ];
    await run(1_200, ...scrapers);
    expect(new Set(await run(1_200, ...scrapers))).toEqual(new Set([0, 10]));
  });

  it("a series with its own group label follows the target's up at once", async () => {
    const { run, losses } = createCluster();
    expect([await run(100, { ...b, isUpKept: true }, { ...a, isUpKept: false }), losses()]).toEqual([
      [10, 0],
      [],
    ]);
  });

  it("the backlog of a target that has ended is still a duplicate", async () => {
    const { run, losses } = createCluster();
    await run(300, a);
    expect([await run(300, { ...b, delay: 300 }), losses()]).toEqual([[0], []]);
  });

  const range = (from: number, length: number) =>
    Array.from({ length }, (_, i) => Math.imul(from + i, 0x9e37_79b1) >>> 2);
  const pair = (names: string, series: number[]) =>
    [...names].map((replica) => ({ replica, target: "db", series }));

  it("three pairs with different series of one target are each stored once, and fail over", async () => {
    const { run, losses } = createCluster();
    const all = ["ab", "cd", "ef"].flatMap((names, i) => pair(names, range(100 * i, 30)));
    await run(900, ...all);
    const kept = await run(700, ...all);
    expect([0, 2, 4].map((i) => kept.slice(i, i + 2).sort())).toEqual(Array(3).fill([0, 2_100]));
    expect(losses()).toEqual([]);
    const survivors = all.filter((_, i) => i === 0 || kept[i] === 0);
    await run(600, ...survivors);
    expect(await run(100, ...survivors)).toEqual([300, 0, 300, 300]);
  });

  it("a pair fails over and back although another has the same target and replica names", async () => {
    const { run } = createCluster();
    const all = [...pair("ab", [1]), ...pair("ba", [2])];
    await run(100, ...all);
    await run(300, ...all.slice(0, 3));
    expect(await run(100, ...all.slice(0, 3))).toEqual([10, 0, 10]);
    await run(100, ...all);
    expect(await run(100, ...all)).toEqual([10, 0, 0, 10]);
  });

  it.each([
    [10, true],
    [1, false],
  ])("%i series beside 20 common ones are stored (listed: %s)", async (count, isListed) => {
    const { run, losses } = createCluster();
    const shards = [...pair("a", range(100, 20)), ...pair("b", [...range(100, 20), ...range(0, count)])];
    await run(500, ...shards);
    expect(await run(100, ...shards)).toEqual([200, 10 * count]);
    expect(losses()[0]).toEqual(isListed ? { target: "{} db", isElected: true } : undefined);
  });

  it.each([
    [5, 0, 0],
    [60, 0, 0],
    [100, 55, 0],
    [100, 0, 200],
  ])("series that live for %i s are duplicates, with delays of %i s and %i s", async (life, ofA, ofB) => {
    const { run, losses, machine } = createCluster();
    const series = (second: number) => [1, ...range(5 * Math.floor(second / life), 5)];
    for (let i = 0; i < 15; i++) {
      const [, kept] = await run(60, { ...a, series, delay: ofA }, { ...b, series, delay: ofB, offset: 5 });
      expect([kept, losses(), machine.groups.size]).toEqual([0, [], 1]);
    }
  });

  it("targets leave room for pairs, and stay listed without an election", async () => {
    const { run, losses, machine } = createCluster();
    const term = { replica: "a", fromMs: epochMs, newestMs: epochMs, writtenAtMs: epochMs };
    machine.add(Array.from({ length: 500 }, (_, i) => ({ ...term, group: `${i}` })));
    expect(await run(900, b)).toEqual([0]);
    expect(losses()).toContainEqual({ target: "{} db", isElected: false });
  });
});
