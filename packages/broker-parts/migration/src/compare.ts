import {
  type ColumnSlice,
  compareBits,
  FoldedSum,
  type MetricStore,
  type SeriesColumn,
  seriesKey,
} from "@mon/store";

/** What a comparison found. */
export interface Comparison {
  /** Samples that the source has. */
  readonly samples: number;
  /** Those of them that the target lacks, or has another, weaker value of (R4). */
  readonly lacking: number;
  /** Whether both have the same, to the bit. */
  readonly isSame: boolean;
  /** What of the source could not be read, for people. */
  readonly missing: readonly string[];
}

/** What is compared: a stretch of a host. */
export interface Stretch {
  readonly hostId: string;
  readonly startMs: number;
  readonly endMs: number;
}

/**
 * Compares what readers see of a stretch in two stores: by number and checksum of folded samples (R26), slice by slice; where
 * these differ, sample by sample. Further samples of the target do no harm, because reads fold. Memory is bounded by a slice of
 * each.
 *
 * @param settled - resolves when what the source has shown is on its way to the target no longer
 */
export async function compare(
  source: Pick<MetricStore, "read">,
  target: Pick<MetricStore, "read">,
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

/** Samples of a slice that are not in an answer. */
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

/** How many samples of a column another one has, or has a stronger value of. Both rise in time. */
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

/** The bits of values, which NaNs would lose as numbers. */
function wordsOf({ values }: SeriesColumn): Uint32Array {
  return new Uint32Array(values.buffer, values.byteOffset, 2 * values.length);
}
