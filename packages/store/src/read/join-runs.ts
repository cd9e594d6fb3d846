import { Buffer } from "node:buffer";
import { mergeColumns } from "../chunk/merge-columns.ts";
import type { Series } from "../sample/sample.ts";
import type { HostRuns } from "../store.ts";
import type { SeriesRun } from "./columns.ts";

type Numbers = "timestampsMs" | "values" | "skipped";

/** A concatenated array, and the parts that it came from. */
interface Joined {
  readonly parts: readonly SeriesRun[];
  readonly numbers: Float64Array;
}

/**
 * Joins the parts of each series of a host into one run. Parts may come in any order, and are folded where they overlap (R4).
 * The arrays are copied, and series with the same timestamps share one copy.
 */
export function joinRuns(partsOfSeries: Iterable<readonly SeriesRun[]>): SeriesRun[] {
  const runs: SeriesRun[] = [];
  let last: Joined | undefined;
  let skipped: Joined | undefined;
  for (const found of partsOfSeries) {
    const parts = isRising(found) ? found : apart(found);
    if (last === undefined || !haveSame(last.parts, parts, "timestampsMs"))
      last = { parts, numbers: joined(parts, "timestampsMs") };
    const values = joined(parts, "values");
    const run = { series: leastKind(found), timestampsMs: last.numbers, values };
    if (parts.every(({ skipped }) => skipped === undefined))
      runs.push(parts.some(hasFlags) ? { ...run, flags: joinedFlags(parts, values.length) } : run);
    else {
      if (skipped === undefined || !haveSame(skipped.parts, parts, "skipped"))
        skipped = { parts, numbers: joined(parts, "skipped") };
      runs.push({ ...run, skipped: skipped.numbers });
    }
  }
  return runs;
}

/** Returns the result that replaces several of one host, whose runs have been joined into `runs`. */
export function combinedResult(
  hostId: string,
  runs: readonly SeriesRun[],
  results: readonly HostRuns[],
): HostRuns {
  const missing = [...new Set(results.flatMap((result) => result.missing))];
  const conflicts = results.reduce((sum, result) => sum + (result.conflicts ?? 0), 0);
  const ageMs = results.reduce((most, result) => Math.max(most, result.ageMs ?? 0), 0);
  return { hostId, runs, missing, ...(conflicts > 0 && { conflicts }), ...(ageMs > 0 && { ageMs }) };
}

function hasFlags({ flags }: SeriesRun): boolean {
  return flags !== undefined;
}

function joinedFlags(parts: readonly SeriesRun[], length: number): Uint32Array {
  const all = new Uint32Array(length);
  let end = 0;
  for (const { flags, values } of parts) {
    if (flags !== undefined) all.set(flags, end);
    end += values.length;
  }
  return all;
}

function joined(parts: readonly SeriesRun[], which: Numbers): Float64Array {
  let length = 0;
  for (const { values } of parts) length += values.length;
  const all = new Float64Array(length);
  let end = 0;
  for (const part of parts) {
    if (part[which] !== undefined) all.set(part[which], end);
    end += part.values.length;
  }
  return all;
}

/** Whether each part begins after the end of the one before. */
function isRising(parts: readonly SeriesRun[]): boolean {
  for (let i = 1; i < parts.length; i++) {
    if (!(parts[i]!.timestampsMs[0]! > parts[i - 1]!.timestampsMs.at(-1)!)) return false;
  }
  return true;
}

/** Sorts parts by time, and folds overlapping ones into one. */
function apart(parts: readonly SeriesRun[]): SeriesRun[] {
  const result: SeriesRun[] = [];
  let overlapping: SeriesRun[] = [];
  let endMs = Number.NEGATIVE_INFINITY;
  for (const part of parts.toSorted((a, b) => a.timestampsMs[0]! - b.timestampsMs[0]!)) {
    if (part.timestampsMs[0]! > endMs && overlapping.length > 0) {
      result.push(folded(overlapping));
      overlapping = [];
    }
    overlapping.push(part);
    endMs = Math.max(endMs, part.timestampsMs.at(-1)!);
  }
  result.push(folded(overlapping));
  return result;
}

/** Whether two lists of parts have views of the same memory in the field `which`. */
function haveSame(a: readonly SeriesRun[], b: readonly SeriesRun[], which: Numbers): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) {
    const one = a[i]![which];
    const other = b[i]![which];
    if (a[i]!.values.length !== b[i]!.values.length) return false;
    if (one !== other && (one?.byteOffset !== other?.byteOffset || one?.buffer !== other?.buffer))
      return false;
  }
  return true;
}

/**
 * Folds overlapping parts. The `skipped` counts travel through the merge as flags, which only break ties between equal values.
 */
function folded(parts: readonly SeriesRun[]): SeriesRun {
  const isReduced = parts.some(({ skipped }) => skipped !== undefined);
  if (!isReduced && parts.some(hasFlags)) {
    const columns = parts.map((part) => ({
      ...part,
      flags: part.flags ?? new Uint32Array(part.values.length),
    }));
    return mergeColumns(columns).column;
  }
  // The copies on different brokers are usually equal, except for the newest samples.
  const longest = parts.reduce((most, part) => (part.values.length > most.values.length ? part : most));
  if (parts.every((part) => part === longest || beginsWith(longest, part))) return longest;
  const { column } = mergeColumns(
    parts.map((part) => ({
      ...part,
      flags: part.skipped ? new Uint32Array(part.skipped) : new Uint32Array(part.values.length),
    })),
  );
  const { flags, ...run } = column;
  return isReduced ? { ...run, skipped: new Float64Array(flags) } : run;
}

/** Whether the second run is a prefix of the first, bit for bit. */
function beginsWith(run: SeriesRun, { timestampsMs, values }: SeriesRun): boolean {
  const begins = (whole: Float64Array, { buffer, byteOffset, byteLength }: Float64Array): boolean =>
    Buffer.from(buffer, byteOffset, byteLength).equals(
      new Uint8Array(whole.buffer, whole.byteOffset, byteLength),
    );
  return begins(run.timestampsMs, timestampsMs) && begins(run.values, values);
}

function leastKind(parts: readonly SeriesRun[]): Series {
  let [{ series }] = parts as [SeriesRun];
  for (const part of parts) if (part.series.kind < series.kind) series = part.series;
  return series;
}
