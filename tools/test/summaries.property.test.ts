/** Compares PromQL on the embedded store's summaries with PromQL on raw samples, for one store and for copies on three brokers. */

import { steadyClock as clock } from "@mon/base/node";
import { ChunkMaker, LevelStore } from "@mon/level-store";
import { type QueryRange, queryRange, type SeriesSource, type SeriesValues } from "@mon/promql";
import { hostLabels } from "@mon/promql/internal";
import { ReplicaServer, RingView, UnionReader } from "@mon/replication";
import {
  blockStart,
  type Fragment,
  fragmentFromSamples,
  type HostRuns,
  blockMs as hourMs,
  MemoryStore,
  type MetricStore,
  type SampleSelector,
  selectSamples,
} from "@mon/store";
import { samplesIn } from "@mon/store/internal";
import { expect, it, onTestFinished } from "vitest";
import { createRandom } from "../bench/random.ts";
import { seededCount } from "../harness/seeded-count.ts";
import { TempDirectory } from "../harness/temp-directory.ts";

const firstSeed = Number(process.env.SEED ?? 1);
const seeds = Array.from({ length: seededCount(2, 5) }, (_, i) => firstSeed + i);
const t0 = 1_767_225_600_000 + 10 * hourMs;
const hours = 30;
const minuteMs = 60_000;
const maker = new ChunkMaker();
const functions = [
  ...["", "rate", "increase", "delta"],
  ...["min", "max", "sum", "count", "avg", "first", "last", "present"].map((name) => `${name}_over_time`),
];

type Random = () => number;
type Select = (selector: SampleSelector) => AsyncIterable<HostRuns>;

function pick<T>(random: Random, items: readonly T[]): T {
  return items[Math.floor(random() * items.length)]!;
}

/** Returns the reports of a host that is scraped exactly on the minute, and of one with jitter and gaps. */
function reportsOf(random: Random): Fragment[] {
  const stale = { value: Number.NaN, nan: { high: 0x7ff0_0000, low: 2 } };
  const odd = [stale, stale, ...[Number.NaN, 1 / 0, -1 / 0, -0, 1e300].map((value) => ({ value }))];
  const reports: Fragment[] = [];
  for (const hostId of ["even", "uneven"]) {
    let counter = 0;
    for (let atMs = t0; atMs < t0 + hours * hourMs; atMs += minuteMs) {
      if (hostId === "uneven") atMs += Math.floor(random() * (random() < 0.001 ? 3 * hourMs : 50));
      counter = (random() < 0.004 ? 0 : counter) + Math.floor(500 * random());
      const values = {
        counter: { value: counter / 100 },
        constant: { value: 0.1 },
        signed: { value: Math.round(1e6 * random() - 5e5) / 1_000 },
        real: { value: (random() - 0.5) * 10 ** (12 * random()) },
        large: { value: 2 ** 49 + counter },
        odd: random() < 0.005 ? pick(random, odd) : { value: counter },
        ...(random() < 0.6 && { seldom: { value: counter } }),
      };
      const samples = Object.entries(values).map(([shape, value]) => ({
        name: "m",
        labels: { shape },
        ...value,
      }));
      reports.push(fragmentFromSamples(hostId, atMs, samples));
    }
  }
  return reports;
}

async function openStore(): Promise<LevelStore> {
  const directory = await TempDirectory.create();
  const store = new LevelStore({ directory: directory.path, now: () => t0, maker });
  await store.open();
  onTestFinished(async () => {
    await store.close();
    await directory[Symbol.asyncDispose]();
  });
  return store;
}

async function openModel(): Promise<MemoryStore> {
  const model = new MemoryStore();
  await model.open();
  return model;
}

/** Counts the samples that the runs stand for, and their entries. */
class CountingSource implements SeriesSource {
  samples = 0;
  entries = 0;
  readonly #select: Select;

  constructor(select: Select) {
    this.#select = select;
  }

  async *select(...[{ afterMs, untilMs, reduction }]: Parameters<SeriesSource["select"]>) {
    for await (const host of this.#select({ range: { startMs: afterMs + 1, endMs: untilMs }, reduction })) {
      for (const run of host.runs) {
        this.samples += samplesIn(run);
        this.entries += run.values.length;
      }
      yield host.runs.map(({ series, ...samples }) => ({
        labels: hostLabels(host.hostId, series),
        ...samples,
      }));
      host.release?.();
    }
  }
}

function randomQuery(random: Random, name: string): [string, QueryRange] {
  const stepMs = pick(random, [60, 60, 90, 180, 720]) * minuteMs;
  const rangeMs = pick(random, [stepMs, stepMs + 30_000, 5 * minuteMs, 7 * hourMs, 40 * hourMs]);
  const startMs = t0 + Math.floor(random() * hours) * hourMs + pick(random, [0, 0, 1, -1, 1_234_567]);
  const endMs = rangeMs > stepMs && random() < 0.3 ? startMs : t0 + (hours + 2) * hourMs;
  return [name === "" ? "m" : `${name}(m[${rangeMs}ms])`, { startMs, endMs, stepMs }];
}

/** Evaluates each function on both. @returns the number of entries that `select` has returned for each sample */
async function compare(random: Random, select: Select, model: MetricStore): Promise<number> {
  const all: HostRuns[] = [];
  for await (const host of selectSamples(model, { range: { startMs: 0, endMs: 2 * t0 } }))
    all.push({ ...host, release: undefined });
  const raw = new CountingSource(async function* () {
    yield* all;
  });
  const source = new CountingSource(select);
  for (const name of [...functions, ...functions]) {
    const [query, range] = randomQuery(random, name);
    const expected = (await queryRange(raw, query, range)).series;
    const actual = (await queryRange(source, query, range)).series;
    const settled = (value: number, wanted = Number.NaN): number =>
      /^(sum|avg)/.test(name) && Math.abs(value / wanted - 1) <= 1e-9 ? wanted : value;
    const plain = ({ labels, timestampsMs, values }: SeriesValues, index: number) => ({
      labels: `${labels}`,
      timestampsMs: [...timestampsMs],
      values: Array.from(values, (value, i) => settled(value, expected[index]?.values[i])),
    });
    expect(actual.map(plain), `${query} at ${JSON.stringify(range)}`).toEqual(expected.map(plain));
  }
  return source.entries / source.samples;
}

it.each(seeds)(
  "gives the results of raw samples, with late samples, deletes and retention (SEED=%i)",
  async (seed) => {
    const random = createRandom(seed);
    const [store, model] = [await openStore(), await openModel()];
    const after = async (change: (target: LevelStore | MemoryStore) => Promise<unknown>): Promise<number> => {
      await change(model);
      await change(store);
      return await compare(random, (selector) => store.select(selector), model);
    };
    const someMs = (): number => t0 + Math.floor(random() * hours * hourMs);
    // A trim flushes the journal, and no block ends this early.
    const flush = (target: MetricStore) => target.trim(t0 + 1);
    const merge = (target: MetricStore) => target.pack(Number.POSITIVE_INFINITY);
    const reports = reportsOf(random);
    const others = reportsOf(random);
    const [splitMs, resentMs, deletedMs] = [someMs(), someMs(), someMs()];
    const share = await after(async (target) => {
      await target.write(reports.filter(({ timestampMs }) => timestampMs <= splitMs));
      await flush(target);
      await target.write(reports.filter(({ timestampMs }) => timestampMs > splitMs));
      await merge(target);
    });
    expect(share).toBeLessThan(0.5);
    const late = [others[0]!, pick(random, others), pick(random, others)];
    await after((target) => target.write(late));
    await after(async (target) => {
      await target.write(others.filter(({ timestampMs }) => Math.abs(timestampMs - resentMs) < 5 * hourMs));
      await flush(target);
    });
    await after(merge);
    await after((target) =>
      target.deleteSamples({
        selectors: [[{ label: "shape", type: "=~", value: "counter|real|odd" }]],
        range: { startMs: deletedMs, endMs: deletedMs + 100 * minuteMs },
      }),
    );
    await after(merge);
    await after((target) => target.trim(t0 + 6 * hourMs));
  },
  120_000,
);

it.each(seeds)(
  "gives the results of the union of equal and of unequal copies (R23, SEED=%i)",
  async (seed) => {
    const random = createRandom(seed);
    const members = [..."abc"].map((id) => ({ id, weight: 1, zone: "" }));
    const parameters = {
      vnodes: 20,
      hash: "crc32-fmix32",
      seed: 0,
      shardBucketMs: hourMs,
      replicationFactor: 2,
    };
    const ring = { epoch: 1, members, parameters };
    const book = new RingView({ members: new Map(), ring, change: undefined, past: [] });
    const model = await openModel();
    const brokers = new Map<string, { store: LevelStore; server: ReplicaServer }>();
    for (const { id } of members) {
      const store = await openStore();
      brokers.set(id, { store, server: new ReplicaServer({ store, book, clock }) });
      brokers.get(id)!.server.serve();
    }
    const reader = new UnionReader(
      { book, clock, peers: (id) => brokers.get(id)!.server },
      { equalCopies: { nodeId: "a", beforeMs: () => t0 + (hours - 1) * hourMs }, timeoutMs: 60_000 },
    );
    const select: Select = (selector) =>
      reader.scan(
        selector,
        (reasons) => expect(reasons).toEqual([]),
        async () => {},
      );
    /** @param ranks - which of the two owners get the reports */
    async function write(reports: readonly Fragment[], ranks: readonly number[]): Promise<void> {
      await model.write(reports);
      for (const [id, { store }] of brokers) {
        const isOwn = ({ hostId, timestampMs }: Fragment): boolean =>
          ranks.includes(book.topology.inForce.owners(hostId, blockStart(hostId, timestampMs)).indexOf(id));
        await store.write(reports.filter(isOwn));
        await store.pack(Number.POSITIVE_INFINITY);
      }
    }
    await write(reportsOf(random), [0, 1]);
    expect(await compare(random, select, model)).toBeLessThan(0.7);
    const others = reportsOf(random);
    for (const rank of [0, 1]) {
      await write([pick(random, others), pick(random, others)], [rank]);
      await compare(random, select, model);
    }
  },
  120_000,
);
