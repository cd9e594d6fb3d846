import { describe, expect, it } from "vitest";
import { ElectionsFsm, HaTracker, TargetElections, type TargetWrite } from "../src/internal-ha.ts";

const epochMs = 1_800_000_000_000;

/** A replica that scrapes a target. All times are in seconds. */
interface Scraper extends Pick<TargetWrite, "replica" | "target" | "isUpKept"> {
  readonly series?: number[];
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
    async function send({ delay = 0, series = [1], ...scraper }: Scraper): Promise<boolean> {
      const { tracker, targets } = brokers[route(scraper.replica, requests++)]!;
      const timestampMs = deps.now() - 1_000 * delay;
      const write = { ...scraper, series, group: "{}", oldestMs: timestampMs, newestMs: timestampMs };
      const ofGroup = tracker.admit(write)!;
      const admission = targets.admit(write, ofGroup)!;
      if (!admission.keeps(timestampMs)) return false;
      for (const each of [ofGroup, admission]) each.stored();
      await tracker.flush();
      return true;
    }
    return {
      machine,
      losses: () => brokers.flatMap(({ targets }) => targets.losses()),
      groups: () => brokers[0]!.tracker.activeGroups().length,
      /** Replica a stays elected for the group. @returns how many scrapes of each scraper were kept */
      async run(seconds: number, ...scrapers: Scraper[]): Promise<number[]> {
        const kept = scrapers.map(() => 0);
        for (const end = now + seconds; now < end; now += 5) {
          await send({ replica: "a", target: "other" });
          for (const [i, scraper] of scrapers.entries())
            if (now % (scraper.interval ?? 10) === (scraper.offset ?? 0) && (await send(scraper))) kept[i]!++;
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

  it("other series of the same target are listed, unless they are few", async () => {
    const { run, losses } = createCluster();
    await run(200, { ...a, series: [1, 2] }, { ...b, series: [1, 3, 4] });
    expect(losses()).toContainEqual({ target: "{} db", isElected: false });
    await run(300, { ...a, series: [1, 2] }, { ...b, series: [1, 2, 3] });
    expect(losses()).toEqual([]);
  });

  it("targets leave room for pairs, and stay listed without an election", async () => {
    const { run, losses, machine } = createCluster();
    const term = { replica: "a", fromMs: epochMs, newestMs: epochMs, writtenAtMs: epochMs };
    machine.add(Array.from({ length: 500 }, (_, i) => ({ ...term, group: `${i}` })));
    expect(await run(900, b)).toEqual([0]);
    expect(losses()).toContainEqual({ target: "{} db", isElected: false });
  });
});
