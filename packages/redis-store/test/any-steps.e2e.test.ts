import { blockMs, blockStart, type Fragment, fragmentFromSamples, Kind } from "@mon/store";
import { ChunkMaker } from "@mon/store-engine/internal";
import { afterAll, expect, it, vi } from "vitest";
import { seededCount } from "../../../tools/harness/seeded-count.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { RedisStore } from "../src/index.ts";
import { FickleLink } from "./support/fickle-link.ts";
import { createRandom } from "./support/random.ts";
import { hurry } from "./support/segment-store.ts";
import { useStandalone } from "./support/standalone.ts";

const hostId = "h";
const openMs = blockStart(hostId, Date.now());
const seed = Number(process.env.SEED ?? 1);
const runs = seededCount(3, 40);
const steps = 40;

/** Values in the order of the fold (R4): of any two, the later one wins. */
const values = [Number.NaN, -1.5, -0, 0, 1, 2.5, 3];
const rankOf = (value: number): number => values.findIndex((one) => Object.is(one, value));

/** Lists of series that programs send, one of which is empty. */
const lists = [["a"], ["a", "b"], ["b", "c"], [..."abcdefghi"], []];

const server = useStandalone();
const maker = new ChunkMaker();
afterAll(() => maker.close());

/** The samples that were sent for a host, by series and timestamp. */
class Said {
  /** The greatest rank that was acknowledged. */
  acknowledged = new Map<string, number>();
  /** All ranks that any writer has sent. */
  readonly sent = new Map<string, Set<number>>();

  send(key: string, rank: number): void {
    this.sent.set(key, (this.sent.get(key) ?? new Set()).add(rank));
  }

  acknowledge(key: string, rank: number): void {
    this.acknowledged.set(key, Math.max(rank, this.acknowledged.get(key) ?? -1));
  }
}

/**
 * A writer whose clock is an hour ahead removes flushed journals at once. A store that has not read one to its end then refuses calls until
 * it has opened itself again. Only that refusal is retried.
 */
async function onceOpen(task: () => Promise<unknown>): Promise<void> {
  const attempt = async () => {
    const [outcome] = await Promise.allSettled([task()]);
    if (outcome.status === "rejected" && /has missed writes|is being reopened/.test(`${outcome.reason}`))
      throw outcome.reason;
    return outcome;
  };
  const outcome = await vi.waitFor(attempt, waiting);
  if (outcome.status === "rejected") throw outcome.reason;
}

it("has all that was acknowledged, and nothing that was never sent, whatever links are cut and commands are late (P1, R19)", async () => {
  for (let run = 0; run < runs; run++) {
    const random = createRandom(seed + run);
    const choose = (count: number): number => Math.floor(random() * count);
    const prefix = `a${run}`;
    const open = async (now: () => number, connectionsPerNode = 1): Promise<RedisStore> => {
      const store = new RedisStore({
        servers: { ...server.options, connectionsPerNode },
        now,
        options: { prefix, retentionMs: Number.POSITIVE_INFINITY },
        engine: { maker, wait: hurry, times: { silentMs: 1_000 } },
      });
      await store.open();
      return store;
    };
    // Some writers' clocks put the block in the past, sometimes or always.
    const isUnsteady = choose(3) === 0;
    const clock = (aheadMs: number) => () => openMs + (isUnsteady && choose(4) === 0 ? blockMs + 1 : aheadMs);
    const writers = [
      await open(clock(1)),
      await open(clock(1), 3),
      await open(clock(choose(2) * blockMs + 1)),
    ];
    const packer = await open(clock(1));
    const links = writers.map((store) => new FickleLink(store.servers!, random));
    const said = new Said();

    const write = async (store: RedisStore, step: number): Promise<void> => {
      const count = choose(5) === 0 ? 1 + choose(20) : 1 + choose(2);
      const reports = Array.from({ length: count }, () => {
        const offsetMs = (step + choose(6)) * (choose(6) === 0 ? 60_000 : 1);
        const flags = choose(10) === 0 ? 1 : 0;
        const samples = lists[choose(10) === 0 ? 4 : choose(4)]!.map((name) => {
          return { name, labels: [], kind: Kind.gauge, value: values[choose(values.length)]!, flags };
        });
        const points = samples.map(({ name, value }) => [`${name}@${offsetMs}`, rankOf(value)] as const);
        return { points, fragment: fragmentFromSamples(hostId, openMs + offsetMs, samples) };
      });
      if (choose(5) === 0) reports.push(reports[0]!);
      for (const { points } of reports) for (const [key, rank] of points) said.send(key, rank);
      const fates = await store.write(reports.map(({ fragment }): Fragment => fragment));
      for (const [i, { status }] of fates.entries())
        if (status === "stored") for (const [key, rank] of reports[i]!.points) said.acknowledge(key, rank);
    };

    const check = async (): Promise<void> => {
      const before = new Map(said.acknowledged);
      // The reader either replays the journals, or has followed them.
      const isNew = choose(2) === 0;
      const reader = isNew ? await open(() => openMs) : packer;
      const found = new Map<string, number>();
      for await (const { columns, missing } of reader.read({ hostId, startMs: 0, endMs: 8e15 })) {
        expect(missing).toEqual([]);
        for (const { series, timestampsMs, values: own } of columns)
          for (const [i, instant] of timestampsMs.entries())
            found.set(`${series.name}@${instant - openMs}`, rankOf(own[i]!));
      }
      for (const [key, rank] of before) expect(found.get(key), key).toBeGreaterThanOrEqual(rank);
      for (const [key, rank] of found) expect([...said.sent.get(key)!], key).toContain(rank);
      const [host] = await reader.latest([hostId]);
      const newest = new Map(host?.samples.map(({ name, timestampMs }) => [name, timestampMs - openMs]));
      for (const key of before.keys()) {
        const [name, offsetMs] = key.split("@") as [string, string];
        expect(newest.get(name), `newest ${name}`).toBeGreaterThanOrEqual(Number(offsetMs));
      }
      const listed: string[] = [];
      for await (const { series } of reader.series({})) listed.push(...series.map(({ name }) => name));
      expect(listed).toEqual(expect.arrayContaining([...before.keys()].map((key) => key.split("@")[0])));
      if (isNew) await reader.close();
    };

    const pack = () => packer.pack(openMs + blockMs);

    try {
      for (let step = 0; step < steps; step++) {
        const work = Array.from({ length: 1 + choose(3) }, () =>
          write(writers[choose(4) === 0 ? choose(3) : 0]!, step),
        );
        if (choose(12) === 0) work.push(onceOpen(pack));
        await Promise.all(work);
        if (choose(3) === 0) await links[choose(3)]!.deliverOne();
        if (choose(3) === 0) await onceOpen(check);
      }
      for (const link of links) while (await link.deliverOne());
      for (const task of [check, pack, check]) await onceOpen(task);
    } catch (cause) {
      throw new Error(`with seed ${seed + run}`, { cause });
    }
    for (const store of [...writers, packer]) await store.close();
  }
});
