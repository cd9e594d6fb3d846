import type { SeriesRun } from "./columns.ts";

/** The arrays of a run, without its series. */
export type RunSamples = Pick<SeriesRun, "timestampsMs" | "values" | "skipped">;

/** The samples of many series in two buffers, which can be transferred to another thread. */
export interface PackedRuns {
  readonly numbers: Float64Array<ArrayBuffer>;
  /** Four entries for each run: its length, and the offsets of its timestamps, values and `skipped` (or −1) in `numbers`. */
  readonly layout: Int32Array<ArrayBuffer>;
}

/**
 * Copies runs, bit for bit. Consecutive runs that share an array of timestamps or of `skipped` still share it when they are unpacked.
 *
 * @param beforeAllocating - called with the size of the copy in bytes
 */
export function packRuns(
  runs: readonly RunSamples[],
  beforeAllocating?: (bytes: number) => void,
): PackedRuns {
  const layout = new Int32Array(4 * runs.length);
  let total = 0;
  const reserve = (length: number): number => {
    total += length;
    return total - length;
  };
  let last: RunSamples | undefined;
  for (let i = 0; i < runs.length; last = runs[i++]) {
    const { timestampsMs, skipped } = runs[i]!;
    const { length } = timestampsMs;
    layout[4 * i] = length;
    layout[4 * i + 1] = timestampsMs === last?.timestampsMs ? layout[4 * i - 3]! : reserve(length);
    layout[4 * i + 2] = reserve(length);
    layout[4 * i + 3] =
      skipped === undefined ? -1 : skipped === last?.skipped ? layout[4 * i - 1]! : reserve(length);
  }
  beforeAllocating?.(Float64Array.BYTES_PER_ELEMENT * total + layout.byteLength);
  const numbers = new Float64Array(total);
  last = undefined;
  for (let i = 0; i < runs.length; last = runs[i++]) {
    const { timestampsMs, values, skipped } = runs[i]!;
    if (timestampsMs !== last?.timestampsMs) numbers.set(timestampsMs, layout[4 * i + 1]);
    numbers.set(values, layout[4 * i + 2]);
    if (skipped !== undefined && skipped !== last?.skipped) numbers.set(skipped, layout[4 * i + 3]);
  }
  return { numbers, layout };
}

/** Returns views of the runs with indexes from `first` to before `end`. */
export function unpackRuns(
  { numbers, layout }: PackedRuns,
  first = 0,
  end: number = layout.length / 4,
): RunSamples[] {
  const runs: RunSamples[] = [];
  // The constructor is faster than `subarray`.
  const { buffer, byteOffset } = numbers;
  const viewAt = (row: number, column: number, previous?: Float64Array): Float64Array => {
    const offset = layout[row + column]!;
    const isShared = previous?.length === layout[row] && offset === layout[row + column - 4];
    return isShared ? previous! : new Float64Array(buffer, byteOffset + 8 * offset, layout[row]);
  };
  for (let row = 4 * first; row < 4 * end; row += 4) {
    const last = runs.at(-1);
    runs.push({
      timestampsMs: viewAt(row, 1, last?.timestampsMs),
      values: viewAt(row, 2),
      skipped: layout[row + 3]! < 0 ? undefined : viewAt(row, 3, last?.skipped),
    });
  }
  return runs;
}
