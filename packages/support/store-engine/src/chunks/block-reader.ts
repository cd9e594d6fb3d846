import {
  type Chunk,
  type Series,
  type SeriesColumn,
  StoreError,
  seriesKey,
  type TimeRange,
} from "@mon/store";
import { ColumnBuilder, mergeColumns } from "@mon/store/internal";
import type { FragmentList } from "../head/fragment-list.ts";
import type { HostSegments } from "../query/host-segments.ts";
import { firstFrom } from "./block-walk.ts";
import { type JoinedRecords, recordsOf } from "./joined-records.ts";
import { storedChunk } from "./stored-chunk.ts";

/** Where the samples of one block of one host are. */
export interface BlockSource {
  /** The records of its chunks. */
  readonly records: JoinedRecords;
  readonly head: FragmentList;
  readonly stored?: HostSegments | undefined;
}

/** The folded columns of one time range within a block. */
export interface BlockSlice extends TimeRange {
  readonly columns: readonly SeriesColumn[];
  readonly conflicts: number;
}

export interface BlockReadOptions {
  /** Selects among the series of the chunks and the head. `stored` has its own selection. */
  readonly wants: (series: Series) => boolean;
  readonly maxSliceSamples: number;
  /** Yields to the event loop. */
  readonly breathe: () => Promise<void>;
  /** Called with a message about data that cannot be read, before the slice that lacks it is yielded. */
  readonly onDamage: (reason: string) => void;
}

/** The number of slices that are decoded together, because each partial read of a chunk's column starts at its beginning. */
const slicesPerPart = 4;
/** The size of a sample in a fragment, roughly. */
const bytesPerSample = 27;
/** The samples that are decoded between two turns of the event loop: a few milliseconds. */
const samplesPerTurn = 100_000;
/** The cost of one series in a chunk and of one sample in a fragment, relative to one sample in a chunk. */
const cost = { series: 30, fragmentSample: 4 } as const;

/**
 * Reads a range of a block, and folds its segments, chunks and fragments in memory (R4). The range is decoded in parts, so that memory
 * is bounded. A slice has at most `maxSliceSamples`, unless one timestamp has more. The last slice ends with the range.
 */
export function readBlock(
  source: BlockSource,
  range: TimeRange,
  options: BlockReadOptions,
): AsyncGenerator<BlockSlice> {
  return new BlockRead(source, options).slices(range);
}

class BlockRead {
  readonly #source: BlockSource;
  readonly #options: BlockReadOptions;
  readonly #chunks: Chunk[] = [];
  #work = 0;

  constructor(source: BlockSource, options: BlockReadOptions) {
    this.#source = source;
    this.#options = options;
  }

  async *slices(range: TimeRange): AsyncGenerator<BlockSlice> {
    const { maxSliceSamples, onDamage } = this.#options;
    for (const [key, value] of recordsOf(this.#source.records)) {
      const chunk = storedChunk(key, value, onDamage)?.chunk;
      if (chunk === undefined || chunk.startMs > range.endMs || chunk.endMs < range.startMs) continue;
      this.#chunks.push(chunk);
      if (this.#isSpent(cost.series * chunk.series.length)) await this.#options.breathe();
    }
    const parts = Math.ceil((await this.#estimate(range)) / (slicesPerPart * maxSliceSamples));
    const stepMs = Math.ceil((range.endMs - range.startMs + 1) / Math.max(parts, 1));
    for (let { startMs } = range; startMs <= range.endMs; startMs += stepMs) {
      const part = { startMs, endMs: Math.min(startMs + stepMs - 1, range.endMs) };
      const fold = new ColumnFold();
      await this.#addSegments(part, fold);
      await this.#addChunks(part, fold);
      await this.#addHead(part, fold);
      const columns: SeriesColumn[] = [];
      for (const column of fold.columns()) {
        columns.push(column);
        if (this.#isSpent(column.values.length)) await this.#options.breathe();
      }
      yield* cut(columns, fold.conflicts, part, maxSliceSamples);
    }
  }

  /** Estimates the samples of a range, assuming that those of a chunk are spread evenly. */
  async #estimate(range: TimeRange): Promise<number> {
    let samples = (await this.#source.stored?.estimate(range)) ?? 0;
    for (const chunk of this.#chunks) {
      const overlap = Math.min(chunk.endMs, range.endMs) - Math.max(chunk.startMs, range.startMs) + 1;
      samples += (chunk.samples * overlap) / (chunk.endMs - chunk.startMs + 1);
    }
    const fragments = this.#source.head.within(range.startMs, range.endMs);
    for (let i = 0; i < fragments.length; i++) samples += fragments.lengthAt(i) / bytesPerSample;
    return samples;
  }

  async #addSegments(range: TimeRange, fold: ColumnFold): Promise<void> {
    const { stored } = this.#source;
    if (stored === undefined) return;
    const known = stored.missing.size;
    for await (const { conflicts, ...column } of stored.columns(range)) {
      fold.add(column);
      fold.conflicts += conflicts;
    }
    for (const reason of [...stored.missing].slice(known)) this.#options.onDamage(reason);
  }

  async #addChunks(range: TimeRange, fold: ColumnFold): Promise<void> {
    const { wants, onDamage } = this.#options;
    for (const chunk of this.#chunks) {
      if (chunk.startMs > range.endMs || chunk.endMs < range.startMs) continue;
      for (const [index, series] of chunk.series.entries()) {
        if (this.#isSpent(cost.series)) await this.#options.breathe();
        if (!wants(series)) continue;
        try {
          fold.add(chunk.column(index, range));
        } catch (error) {
          if (!(error instanceof StoreError)) throw error;
          onDamage(`${seriesKey(series)}: ${error.message}`);
        }
        this.#work += chunk.samples / chunk.series.length;
      }
    }
  }

  async #addHead({ startMs, endMs }: TimeRange, fold: ColumnFold): Promise<void> {
    const builder = new ColumnBuilder(this.#options.wants);
    const fragments = this.#source.head.within(startMs, endMs);
    for (let i = 0; i < fragments.length; i++) {
      builder.add(fragments.timestampsMs[i]!, fragments.bytesAt(i));
      if (this.#isSpent((cost.fragmentSample * fragments.lengthAt(i)) / bytesPerSample))
        await this.#options.breathe();
    }
    for (const column of builder.take()) fold.add(column);
    fold.conflicts += builder.conflicts;
  }

  #isSpent(work: number): boolean {
    this.#work += work;
    if (this.#work < samplesPerTurn) return false;
    this.#work = 0;
    return true;
  }
}

/** Collects columns, and folds those of one series (R4). */
class ColumnFold {
  /** The conflicts that {@link columns} has found so far, and those that the caller adds. */
  conflicts = 0;
  readonly #parts = new Map<string, SeriesColumn[]>();

  add(column: SeriesColumn): void {
    if (column.timestampsMs.length === 0) return;
    const key = seriesKey(column.series);
    const known = this.#parts.get(key);
    if (known === undefined) this.#parts.set(key, [column]);
    else known.push(column);
  }

  /** Yields one column for each series. */
  *columns(): Generator<SeriesColumn> {
    for (const parts of this.#parts.values()) {
      const { column, conflicts } =
        parts.length === 1 ? { column: parts[0]!, conflicts: 0 } : mergeColumns(parts);
      this.conflicts += conflicts;
      yield column;
    }
  }
}

/** Splits columns by time into slices of at most `maxSamples`. The samples of one timestamp stay together. */
function* cut(
  columns: readonly SeriesColumn[],
  conflicts: number,
  range: TimeRange,
  maxSamples: number,
): Generator<BlockSlice> {
  let { startMs } = range;
  let left = columns;
  let leftConflicts = conflicts;
  while (samplesOf(left) > maxSamples) {
    const endMs = cutAfter(left, maxSamples);
    if (endMs >= range.endMs) break;
    const taken = left.flatMap((column) => partOf(column, 0, firstFrom(column.timestampsMs, endMs + 1)));
    left = left.flatMap((column) =>
      partOf(column, firstFrom(column.timestampsMs, endMs + 1), column.timestampsMs.length),
    );
    yield { startMs, endMs, columns: taken, conflicts: leftConflicts };
    leftConflicts = 0;
    startMs = endMs + 1;
  }
  yield { startMs, endMs: range.endMs, columns: left, conflicts: leftConflicts };
}

function samplesOf(columns: readonly SeriesColumn[]): number {
  let samples = 0;
  for (const { timestampsMs } of columns) samples += timestampsMs.length;
  return samples;
}

/** Returns the last timestamp up to which there are at most `maxSamples`, or the first timestamp if it alone has more. */
function cutAfter(columns: readonly SeriesColumn[], maxSamples: number): number {
  let low = Number.POSITIVE_INFINITY;
  let high = Number.NEGATIVE_INFINITY;
  for (const { timestampsMs } of columns) {
    low = Math.min(low, timestampsMs[0]!);
    high = Math.max(high, timestampsMs.at(-1)!);
  }
  while (low < high) {
    const middle = Math.ceil((low + high) / 2);
    let samples = 0;
    for (const { timestampsMs } of columns) samples += firstFrom(timestampsMs, middle + 1);
    if (samples <= maxSamples) low = middle;
    else high = middle - 1;
  }
  return low;
}

function partOf(
  { series, timestampsMs, values, flags }: SeriesColumn,
  from: number,
  to: number,
): SeriesColumn[] {
  if (from === to) return [];
  if (from === 0 && to === timestampsMs.length) return [{ series, timestampsMs, values, flags }];
  return [
    {
      series,
      timestampsMs: timestampsMs.slice(from, to),
      values: values.slice(from, to),
      flags: flags.slice(from, to),
    },
  ];
}
