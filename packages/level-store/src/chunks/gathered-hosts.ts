import { setImmediate as nextTurn } from "node:timers/promises";
import type { HostRuns, Kind, ReducedBlock, Series, SeriesRun } from "@mon/store";
import { RunJoiner } from "@mon/store/driver";
import { free } from "../memory.ts";
import type { NamedBatch } from "./block-decoder.ts";
import type { ChunkKey } from "./chunk-key.ts";
import { headNumbers } from "./packed-runs.ts";
import { seriesFromName } from "./wanted-series.ts";

/** Runs of one host that follow each other in a batch: from where to where in its heads. */
interface Span {
  readonly batch: NamedBatch;
  readonly begin: number;
  readonly end: number;
}

/** Runs that are sorted by series in one turn of the event loop: a few milliseconds. */
const runsPerTurn = 4_096;

/** Series that are remembered, so that hosts share their objects; beyond it all are forgotten. */
const seriesKeptMax = 16_384;

/** What was decoded of some hosts. It stays packed until a host is taken. */
export class GatheredHosts {
  readonly #spans: Map<string, Span[]>;
  readonly #reduced = new Map<string, ReducedBlock[]>();
  readonly #missing = new Set<string>();
  readonly #memory: ArrayBuffer[] = [];
  readonly #series = new Map<string, Series>();
  readonly #joiner = new RunJoiner(nextTurn);
  #runsTaken = 0;
  /** Instants and values. */
  numbers = 0;

  constructor(hostIds: readonly string[]) {
    this.#spans = new Map(hostIds.map((hostId) => [hostId, []]));
  }

  get size(): number {
    return this.#spans.size;
  }

  has(hostId: string): boolean {
    return this.#spans.has(hostId);
  }

  hostIds(): Iterable<string> {
    return this.#spans.keys();
  }

  add(batch: NamedBatch): void {
    this.numbers += batch.numbers.length;
    this.#memory.push(batch.numbers.buffer);
    let begin = 0;
    for (const [index, hostId] of batch.hostIds.entries()) {
      const end = batch.hostEnds[index]!;
      if (end > begin) this.#spans.get(hostId)!.push({ batch, begin, end });
      begin = end;
    }
  }

  /** Notes that the chunk of a key is read with a reduction, or omitted. */
  reduce({ hostId, ...chunk }: ChunkKey, isOmitted: boolean): void {
    const block = { ...chunk, isOmitted };
    const blocks = this.#reduced.get(hostId);
    if (blocks === undefined) this.#reduced.set(hostId, [block]);
    else blocks.push(block);
  }

  miss(reason: string): void {
    this.#missing.add(reason);
  }

  /** Each host; the first also has what is missing of any. */
  async *take(): AsyncGenerator<HostRuns> {
    let missing = [...this.#missing];
    for (const [hostId, spans] of this.#spans) {
      const runs = await this.#joiner.join(await this.#partsOf(spans));
      const reduced = this.#reduced.get(hostId);
      yield { hostId, runs, missing, ...(reduced && { reduced }) };
      missing = [];
    }
  }

  /** The runs of each series, as views. */
  async #partsOf(spans: readonly Span[]): Promise<Iterable<SeriesRun[]>> {
    const parts = new Map<string, SeriesRun[]>();
    for (const { batch, begin, end } of spans) {
      const { heads, numbers, names } = batch;
      let timestampsMs: Float64Array = numbers;
      let instantsAt = -1;
      let skipped: Float64Array | undefined;
      let skippedAt = 0;
      for (let i = begin; i < end; i += headNumbers) {
        const name = names[heads[i]!]!;
        // It was a kind when it was packed.
        const kind = heads[i + 1] as Kind;
        const valuesAt = heads[i + 3]!;
        const length = heads[i + 4]!;
        if (heads[i + 2] !== instantsAt) {
          instantsAt = heads[i + 2]!;
          timestampsMs = numbers.subarray(instantsAt, instantsAt + length);
        }
        if (heads[i + 5] !== skippedAt) {
          skippedAt = heads[i + 5]!;
          skipped = skippedAt === 0 ? undefined : numbers.subarray(skippedAt, skippedAt + length);
        }
        const known = parts.get(name);
        const first = known?.[0]?.series;
        const series = first?.kind === kind ? first : this.#seriesOf(name, kind);
        const run = { series, timestampsMs, values: numbers.subarray(valuesAt, valuesAt + length), skipped };
        if (known === undefined) parts.set(name, [run]);
        else known.push(run);
        if (++this.#runsTaken % runsPerTurn === 0) await nextTurn();
      }
    }
    return parts.values();
  }

  #seriesOf(name: string, kind: Kind): Series {
    let series = this.#series.get(name);
    if (series?.kind !== kind) {
      series = seriesFromName(name, kind);
      if (this.#series.size === seriesKeptMax) this.#series.clear();
      this.#series.set(name, series);
    }
    return series;
  }

  /** Frees what was decoded. */
  release(): void {
    for (const memory of this.#memory) free(memory);
  }
}
