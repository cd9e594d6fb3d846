import type { SeriesRun } from "@mon/store";
import type { MemoryAccount } from "@mon/store/internal";
import {
  checksumPart,
  groupByWholeSeries,
  isHistogramPart,
  partNameOf,
  withoutPartLabel,
  wordsOf,
} from "@mon/store/internal";
import type { HistogramRun } from "../histogram/run.ts";
import { withoutTimestamps } from "../histogram/run.ts";
import { checksumsOf, indexOfPart, type Parts, partNames, partPrefixes } from "./format.ts";

/** The floats and the histograms of one series. */
export interface JoinedRun extends SeriesRun {
  readonly histograms?: readonly HistogramRun[] | undefined;
  /** The number of histograms that were omitted, because their parts do not match their checksum. */
  readonly mixed?: number;
}

/** Describes a series whose `mixed` is not 0. */
export function mixedWarning({ series }: JoinedRun): string {
  return `some histograms of ${series.name} were omitted, because different ones were written with the same labels and timestamp, or parts of them are missing`;
}

const noSamples = new Float64Array(0);

/**
 * Reassembles the histograms among the runs of one host, and passes the other runs through. The result shares memory with the runs.
 * A histogram replaces a float with the same labels and timestamp.
 *
 * @param memory - is charged for the columns of buckets that are not stored for every timestamp
 */
export function* joinParts(
  runs: readonly SeriesRun[],
  memory?: Pick<MemoryAccount, "hold">,
): Generator<JoinedRun, void, void> {
  for (const group of groupByWholeSeries(runs, ({ series }) => series)) {
    const floats = group.find(({ series }) => !isHistogramPart(series));
    const checksums = group.find(({ series }) => partNameOf(series) === checksumPart);
    if (checksums === undefined) {
      if (floats !== undefined) yield floats;
      continue;
    }
    const parts: Parts = new Map();
    for (const run of group)
      if (run !== floats && run !== checksums)
        parts.set(partNameOf(run.series)!, alignedTo(checksums.timestampsMs, run, memory));
    const rest = floats
      ? { series: floats.series, ...withoutTimestamps(floats, [checksums]) }
      : { series: withoutPartLabel(checksums.series), timestampsMs: noSamples, values: noSamples };
    yield { ...rest, ...histogramsOf(parts, checksums) };
  }
}

/** Returns a part's value at each timestamp, which is 0 where it has none. */
function alignedTo(
  timestampsMs: Float64Array,
  part: SeriesRun,
  memory: Pick<MemoryAccount, "hold"> | undefined,
): Float64Array {
  const own = part.timestampsMs;
  if (own === timestampsMs || areEqual(own, timestampsMs)) return part.values;
  memory?.hold(timestampsMs.byteLength);
  const column = new Float64Array(timestampsMs.length);
  // The checksum covers the bits of a NaN, so the values are copied as words.
  const [from, to] = [wordsOf(part.values), wordsOf(column)];
  for (let i = 0, row = 0; i < own.length && row < column.length; ) {
    if (own[i]! < timestampsMs[row]!) i++;
    else if (own[i]! > timestampsMs[row]!) row++;
    else {
      to[2 * row] = from[2 * i]!;
      to[2 * row++ + 1] = from[2 * i++ + 1]!;
    }
  }
  return column;
}

function areEqual(a: Float64Array, b: Float64Array): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}

/** Cuts the rows into runs where the bounds of the buckets change, and around the rows that fail their checksum. */
function histogramsOf(
  parts: Parts,
  { timestampsMs, values: stored }: SeriesRun,
): Pick<JoinedRun, "histograms" | "mixed"> {
  const rows = timestampsMs.length;
  const computed = checksumsOf(parts, rows);
  const isStart = new Uint8Array(rows);
  for (const [name, column] of parts) {
    if (!definesBounds(name)) continue;
    for (let row = 1; row < rows; row++) if (column[row] !== column[row - 1]) isStart[row] = 1;
  }
  const histograms: HistogramRun[] = [];
  let mixed = 0;
  for (let from = 0, to = 1; from < rows; from = to++) {
    if (computed[from] !== stored[from]) {
      mixed++;
      continue;
    }
    while (to < rows && isStart[to] === 0 && computed[to] === stored[to]) to++;
    histograms.push(runOf(parts, timestampsMs, from, to));
  }
  return { histograms: histograms.length > 0 ? histograms : undefined, mixed };
}

function definesBounds(name: string): boolean {
  const { schema, zeroThreshold, boundCount } = partNames;
  return name === schema || name === zeroThreshold || name === boundCount || name[0] === partPrefixes.bound;
}

function runOf(parts: Parts, timestampsMs: Float64Array, from: number, to: number): HistogramRun {
  const cut = (column: Float64Array): Float64Array =>
    to - from === column.length ? column : column.subarray(from, to);
  const columnOf = (name: string): Float64Array =>
    parts.has(name) ? cut(parts.get(name)!) : new Float64Array(to - from);
  const constantOf = (name: string): number => parts.get(name)?.[from] ?? 0;
  const bucketsOf = (prefix: string) => {
    const buckets: { readonly index: number; readonly counts: Float64Array }[] = [];
    for (const [name, column] of parts) {
      if (name[0] !== prefix) continue;
      const counts = cut(column);
      // A bucket that only other runs use may not exist in this layout.
      if (isPopulated(counts)) buckets.push({ index: indexOfPart(name), counts });
    }
    return buckets.sort((a, b) => a.index - b.index);
  };
  const [positive, negative] = [bucketsOf(partPrefixes.positive), bucketsOf(partPrefixes.negative)];
  const resetHints = new Uint8Array(to - from);
  if (parts.has(partNames.resetHint)) resetHints.set(columnOf(partNames.resetHint));
  return {
    layout: {
      schema: constantOf(partNames.schema),
      zeroThreshold: constantOf(partNames.zeroThreshold),
      customBounds: Array.from({ length: constantOf(partNames.boundCount) }, (_, i) =>
        constantOf(partPrefixes.bound + i),
      ),
      positiveIndexes: positive.map(({ index }) => index),
      negativeIndexes: negative.map(({ index }) => index),
    },
    timestampsMs: cut(timestampsMs),
    resetHints,
    counts: columnOf(partNames.count),
    sums: columnOf(partNames.sum),
    zeroCounts: columnOf(partNames.zeroCount),
    buckets: [...positive, ...negative].map(({ counts }) => counts),
  };
}

function isPopulated(counts: Float64Array): boolean {
  for (let row = counts.length - 1; row >= 0; row--) if (counts[row] !== 0) return true;
  return false;
}

/** Counts the numbers that the samples of a series hold. A histogram has its buckets, a count, a sum and a zero count. */
export function valueCountOf({ values, histograms }: Pick<JoinedRun, "values" | "histograms">): number {
  let count = values.length;
  if (histograms !== undefined)
    for (const run of histograms) count += (3 + run.buckets.length) * run.counts.length;
  return count;
}
