import { type ColumnSlice, FoldedSum, type SeriesColumn, seriesKey } from "@mon/store";
import { compareBits, type HostReader } from "@mon/store/internal";

/** What a comparison found. */
export interface Comparison {
  /** Samples that the source has. */
  readonly samples: number;
  /** The samples that the target lacks, or for which it has a value that loses the fold (R4). */
  readonly lacking: number;
  /** Whether both stores have exactly the same samples, bit for bit. */
  readonly isSame: boolean;
  /** Human-readable descriptions of source data that could not be read. */
  readonly missing: readonly string[];
}

/** The host and time range to compare. */
export interface Stretch {
  readonly hostId: string;
  readonly startMs: number;
  readonly endMs: number;
}

/**
 * Compares a host's time range in two stores, slice by slice. It first compares the count and checksum of the folded samples
 * (R26), and only if these differ the samples themselves. Extra samples in the target are harmless, because reads fold them. At
 * most one slice of each store is in memory.
 *
 * @param settled - resolves when the writes that the source has already shown are no longer in flight to the target
 */
export async function compare(
  source: HostReader,
  target: HostReader,
  { hostId, startMs, endMs }: Stretch,
  { signal, settled }: { readonly signal: AbortSignal; readonly settled: () => Promise<void> },
): Promise<Comparison> {
  let samples = 0;
  let lacking = 0;
  let isSame = true;
  const missing: string[] = [];
  for await (const slice of source.read({ hostId, startMs, endMs, signal })) {
    missing.push(...slice.missing);
    const range = { hostId, startMs: slice.startMs, endMs: slice.endMs, signal };
    const sum = sumOf(slice.columns);
    samples += sum.samples;
    const targetSum = new FoldedSum();
    for await (const { columns } of target.read(range)) for (const column of columns) targetSum.add(column);
    if (sum.equals(targetSum)) continue;
    isSame = false;
    await settled();
    lacking += await lackingOf(slice, target.read(range));
  }
  return { samples, lacking, isSame, missing };
}

function sumOf(columns: readonly SeriesColumn[]): FoldedSum {
  const sum = new FoldedSum();
  for (const column of columns) sum.add(column);
  return sum;
}

/** Counts the samples of a source slice that the target's slices lack. */
async function lackingOf({ columns }: ColumnSlice, answer: AsyncIterable<ColumnSlice>): Promise<number> {
  const wanted = new Map(columns.map((column) => [seriesKey(column.series), column]));
  let lacking = 0;
  for (const { timestampsMs } of columns) lacking += timestampsMs.length;
  for await (const slice of answer) {
    for (const found of slice.columns) {
      const column = wanted.get(seriesKey(found.series));
      if (column !== undefined) lacking -= matches(column, found);
    }
  }
  return lacking;
}

/** Counts the samples of `wanted` that `found` has with an equal or winning value. Both are sorted by time. */
function matches(wanted: SeriesColumn, found: SeriesColumn): number {
  const wantedWords = wordsOf(wanted);
  const foundWords = wordsOf(found);
  let count = 0;
  let i = 0;
  for (let j = 0; j < found.timestampsMs.length; j++) {
    while (i < wanted.timestampsMs.length && wanted.timestampsMs[i]! < found.timestampsMs[j]!) i++;
    if (wanted.timestampsMs[i] !== found.timestampsMs[j]) continue;
    const order = compareBits(
      foundWords[2 * j + 1]!,
      foundWords[2 * j]!,
      found.flags[j]!,
      wantedWords[2 * i + 1]!,
      wantedWords[2 * i]!,
      wanted.flags[i]!,
    );
    if (order >= 0) count++;
  }
  return count;
}

/** Returns the values as raw words, because reading a NaN as a number may change its bits. */
function wordsOf({ values }: SeriesColumn): Uint32Array {
  return new Uint32Array(values.buffer, values.byteOffset, 2 * values.length);
}
