import {
  blockStart,
  type Deletion,
  decodeSamples,
  type Fragment,
  fragmentFromSamples,
  MemoryStore,
  type MetricStore,
  StoreError,
  seriesKey,
} from "@mon/store";
import { allTime } from "@mon/store/internal";
import type { ChunkMaker, LevelStoreOptions } from "@mon/store-engine/internal";
import { expect } from "vitest";
import { collect } from "../../../../tools/harness/collect.ts";
import { until } from "../../../../tools/harness/until.ts";
import type { ServersOptions } from "../../src/options.ts";
import { EngineProcess, keptMs, t0, whenAvailable } from "./engine-process.ts";
import { createRandom } from "./random.ts";

const hourMs = 3_600_000;
const hostIds = ["a", "a.b", "b"];
/** The metric names of several programs. Series lists repeat, and there are more than the catalogue keeps for a host. */
const shapes = Array.from({ length: 12 }, (_, i) => (i < 8 ? [`m${i}`] : [`m${i % 8}`, "shared", `n${i}`]));
const retiring = { retireStaleMs: 0, retireSilentMs: 0, retireSeriesMin: 1, unindexedShapesMax: 0 };
/** The options of the three processes in each kind of history. */
const variants: readonly (readonly LevelStoreOptions[])[] = [
  [{}, { generationBytes: 300 }, { maxBatchBytes: 300 }],
  [retiring, retiring, { ...retiring, generationBytes: 300 }],
  [{ ...retiring, hostBytesMax: 1 }, retiring, { hostIdleMs: 1 }],
  [{ hostBytesMax: 1 }, { hostBytesMax: 1, generationBytes: 300 }, {}],
];

export interface HistoryDeps {
  readonly servers: ServersOptions;
  /** One for each process, because a paused one blocks its threads. */
  readonly makers: readonly ChunkMaker[];
}

/** A change that may be repeated, after a process has died in it. */
type Change = (store: MetricStore) => Promise<unknown>;

/** Runs random steps on three processes of one store, and after each compares what they return with a store in memory. */
export async function compareWithModel(deps: HistoryDeps, seed: number, steps: number): Promise<void> {
  const history = new History(deps, seed);
  try {
    await history.run(steps);
  } catch (error) {
    if (error instanceof Error)
      error.message = `SEED=${seed}, after ${history.trace.join("; ")}: ${error.message}`;
    throw error;
  }
}

class History {
  readonly trace: string[] = [];
  readonly #deps: HistoryDeps;
  readonly #seed: number;
  readonly #random: () => number;
  readonly #options: readonly LevelStoreOptions[];
  readonly #retires: boolean;
  readonly #model = new MemoryStore();
  readonly #processes: EngineProcess[] = [];
  #nowMs = t0 + 1_000 * hourMs;
  /** Nothing is written that is older than the last trim: intake has the same window. */
  #trimmedMs = t0;

  constructor(deps: HistoryDeps, seed: number) {
    this.#deps = deps;
    this.#seed = seed;
    this.#random = createRandom(seed);
    this.#options = variants[seed % variants.length]!;
    this.#retires = this.#options.includes(retiring);
  }

  async run(steps: number): Promise<void> {
    await this.#model.open();
    for (const index of this.#options.keys()) await this.#start(index);
    for (let step = 0; step < steps; step++) {
      await this.#step(this.#below(3));
      // The others fall behind meanwhile.
      await this.#compare(this.#pick(this.#processes).store);
    }
    // A resumed series counts twice until the next flush.
    for (const { store } of [...this.#processes, ...this.#processes])
      await whenAvailable(() => this.#pack(store));
    await this.#processes[0]!.store.close();
    await this.#start(0);
    for (const { store } of this.#processes) {
      await this.#compare(store);
      expect(await store.hosts({ limit: 10 })).toEqual(await this.#model.hosts({ limit: 10 }));
      expect((await store.stats()).damage).toEqual([]);
    }
    for (const process of this.#processes) await process.kill();
  }

  async #start(index: number): Promise<void> {
    const { servers, makers } = this.#deps;
    const own = { prefix: `model${this.#seed}`, now: () => this.#nowMs, options: this.#options[index]! };
    this.#processes[index] = await EngineProcess.start({ servers, maker: makers[index]!, ...own });
  }

  async #step(index: number): Promise<void> {
    const process = this.#processes[index]!;
    const others = this.#processes.filter((other) => other !== process);
    const kind = this.#pick([
      "change",
      "change",
      "change",
      "change",
      "race",
      "race",
      "close",
      "kill",
      "pause",
      "age",
    ]);
    this.trace.push(`${kind} ${index}`);
    if (kind === "close") {
      await process.store.close();
      return await this.#start(index);
    }
    if (kind === "age") {
      for (const { store } of this.#processes) await this.#compare(store);
      this.#nowMs += keptMs;
      return void (await whenAvailable(() => this.#pack(process.store)));
    }
    const change = this.#change();
    await change(this.#model);
    if (kind === "change") await whenAvailable(() => change(process.store));
    else if (kind === "race") {
      const packs = others.map(({ store }) => whenAvailable(() => this.#pack(store)));
      await Promise.all([whenAvailable(() => change(process.store)), ...packs]);
    } else if (kind === "kill") {
      let writes = this.#below(24);
      process.dieAt(() => writes-- <= 0);
      await change(process.store)
        .then(() => this.#pack(process.store))
        .catch(() => {});
      await process.kill();
      await this.#start(index);
      await whenAvailable(() => change(this.#pick(this.#processes).store));
    } else await this.#pause(process, change, others[0]!);
  }

  /** Pauses a process in a pack, until the others have expelled it and adopted its journal. */
  async #pause(process: EngineProcess, change: Change, other: EngineProcess): Promise<void> {
    const pack = this.#pack(process.store).catch(() => {});
    for (let turns = this.#below(10); turns > 0; turns--) await other.store.stats();
    process.pause();
    await whenAvailable(() => change(other.store));
    await whenAvailable(() =>
      other.store.deleteSamples({ selectors: [[this.#matcher("__name__", "x")]], range: allTime }),
    );
    process.resume();
    await pack;
    await this.#compare(process.store);
    await until(
      "the process to take writes",
      async () => (await process.store.stats()).unavailable === undefined,
    );
  }

  #change(): Change {
    const kind = this.#pick([
      "write",
      "write",
      "write",
      "write",
      "write",
      "delete",
      "delete",
      "trim",
      "describe",
    ]);
    this.trace.push(kind);
    if (kind === "write") {
      const fragments = Array.from({ length: 1 + this.#below(8) }, () => this.#fragment());
      // Some get a second row, a millisecond later.
      const rows = fragments.map((one) => {
        const timestampsMs = Float64Array.of(one.timestampMs, one.timestampMs + 1);
        const fits = blockStart(one.hostId, timestampsMs[1]!) <= one.timestampMs;
        if (this.#below(4) > 0 || !fits) return { whole: one, apart: [one] };
        const samples = decodeSamples(one.bytes);
        const columns = {
          timestampsMs,
          values: Float64Array.from(samples.flatMap(({ value }) => [value, 7])),
        };
        const next = samples.map((sample) => ({ ...sample, value: 7 }));
        return {
          whole: { ...one, columns },
          apart: [one, fragmentFromSamples(one.hostId, timestampsMs[1]!, next)],
        };
      });
      return async (store) => {
        const fates = await store.write(
          rows.flatMap(({ whole, apart }) => (store === this.#model ? apart : whole)),
        );
        const refused = fates.find(({ status }) => status !== "stored");
        if (refused !== undefined) throw unavailable(refused);
      };
    }
    if (kind === "describe") {
      const [hostId, metadata] = [this.#pick(hostIds), { [this.#pick(["x", "y"])]: String(this.#below(9)) }];
      const fragment = this.#fragment(hostId);
      // The model has another clock, which matters only for a host without series.
      return async (store) => {
        const [fate] = await store.write([fragment]);
        if (fate!.status !== "stored") throw unavailable(fate!);
        await store.setMetadata(hostId, metadata);
      };
    }
    if (kind === "trim") this.#trimmedMs += this.#below(3) * hourMs;
    const beforeMs = this.#trimmedMs;
    if (kind === "trim") return (store) => store.trim(beforeMs);
    const deletion = this.#deletion();
    return async (store) => {
      await store.deleteSamples!(deletion);
      // A series may be left with an expired last value. It ends at the next trim, or earlier if it retires.
      if (this.#retires) await store.trim(beforeMs);
    };
  }

  #fragment(hostId: string = this.#pick(hostIds)): Fragment {
    const value = this.#pick([-1, 0, 1, 2.5, 1e300]);
    const samples = this.#pick(shapes).map((name, i) => {
      // Only series with an instance retire.
      const isScraped = this.#seed % 3 > 0 || this.#retires;
      const labels = isScraped && !/^[mn][39]$/.test(name) ? { instance: "i" } : {};
      return { name, labels, value: value + i };
    });
    return fragmentFromSamples(hostId, this.#timestamp(), samples);
  }

  #deletion(): Deletion {
    const matchers = [
      this.#matcher("__name__", this.#pick([".+", "m[0-3]", "shared"])),
      this.#matcher("__host__", this.#pick([".+", "a", "a.b|b"])),
    ];
    const endsMs = [this.#timestamp(), this.#timestamp()];
    const range =
      this.#below(3) === 0 ? allTime : { startMs: Math.min(...endsMs), endMs: Math.max(...endsMs) };
    return { selectors: [matchers], range, removedHostIds: hostIds };
  }

  #matcher(label: string, value: string) {
    return { label, type: "=~", value } as const;
  }

  #timestamp(): number {
    return this.#trimmedMs + (this.#below(2) === 0 ? this.#below(4 * hourMs) : this.#below(4) * hourMs);
  }

  #pack(store: MetricStore): Promise<unknown> {
    return store.pack!(this.#nowMs);
  }

  async #compare(store: MetricStore): Promise<void> {
    expect(await whenAvailable(() => contentsOf(store))).toEqual(await contentsOf(this.#model));
  }

  #below(count: number): number {
    return Math.floor(this.#random() * count);
  }

  #pick<const T>(items: readonly T[]): T {
    return items[this.#below(items.length)]!;
  }
}

function unavailable(fate: object): StoreError {
  return new StoreError("STORE_UNAVAILABLE", JSON.stringify(fate));
}

async function contentsOf(store: MetricStore): Promise<object> {
  const points: string[] = [];
  for (const hostId of hostIds) {
    for await (const { columns, missing } of store.read({ hostId, ...allTime })) {
      points.push(...missing);
      for (const { series, timestampsMs, values } of columns)
        for (const [i, ms] of timestampsMs.entries())
          points.push(`${hostId} ${seriesKey(series)} ${ms} ${values[i]}`);
    }
  }
  return {
    points: points.sort(),
    metadata: (await store.hosts({ limit: 10 }))
      .filter(({ metadata }) => Object.keys(metadata).length > 0)
      .map(({ hostId, metadata }) => [hostId, metadata]),
    metrics: await store.metrics({}),
    series: await collect(store.series({})),
    latest: await store.latest(hostIds),
  };
}
