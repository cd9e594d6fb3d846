import { format, Labels, parse, type QueryRange, type QueryResult, type SeriesValues } from "@mon/promql";
import { copyRuns, joinRuns, type QueryNotes, reachOf } from "@mon/promql/internal";
import type { ChangeLog } from "@mon/store/internal";
import type { KnownResult, ResultCache } from "./result-cache.ts";

export type MatrixResult = Extract<QueryResult, { readonly type: "matrix" }>;

/** The leading steps of a range that an earlier query has computed, and whose samples have not changed since. */
export interface KnownSteps {
  readonly steps: number;
  /** The earlier result. It may have other steps too. */
  readonly series: readonly SeriesValues[];
}

export interface KnownRange extends KnownSteps {
  /** Whether all steps are known. */
  readonly isComplete: boolean;
  /** Counts the cache hits of the query. @param series - its whole result, to be cached; undefined if that is partial or annotated */
  finish(series: readonly SeriesValues[] | undefined): void;
}

/**
 * Looks a range query up in the cache. Call it before reading any sample.
 *
 * @param changes - the log of changes to the source's samples, if it has one
 * @param lossIds - the recorded losses, which only a read reports
 * @returns undefined if the query cannot be cached
 * @throws {PromqlError} PROMQL_INVALID
 */
export function lookUpRange(
  results: ResultCache,
  changes: ChangeLog | undefined,
  query: string,
  range: QueryRange,
  lossIds: readonly string[] = [],
): KnownRange | undefined {
  if (changes === undefined) return undefined;
  const { startMs, stepMs } = range;
  const expression = parse(query, { stepMs, rangeMs: range.endMs - startMs });
  const reachMs = Number.isInteger(startMs) && Number.isInteger(stepMs) ? reachOf(expression) : undefined;
  if (reachMs === undefined) return undefined;
  const change = changes.last;
  const key = `${stepMs} ${startMs % stepMs} ${lossIds.join()} ${format(expression)}`;
  const known = results.get(key);
  const count = Math.floor((range.endMs - startMs) / stepMs) + 1;
  const steps = known === undefined ? 0 : cachedSteps(known, changes, { ...range, reachMs, count });
  return {
    steps,
    series: steps === 0 ? [] : known!.series,
    isComplete: steps === count,
    finish(series) {
      results.count(count, steps);
      // `change` was taken before the read, so both the reused and the new steps are valid as of that change.
      if (series)
        results.set(key, { startMs, endMs: startMs + (count - 1) * stepMs, series, changes, change });
    },
  };
}

/** Evaluates the steps of a range query that follow the known ones, and returns all steps. */
export async function continueRange(
  range: QueryRange,
  { series, steps }: KnownSteps,
  evaluate: (range: QueryRange) => Promise<MatrixResult>,
): Promise<MatrixResult> {
  if (steps === 0) return await evaluate(range);
  const nextMs = range.startMs + steps * range.stepMs;
  const rest: MatrixResult =
    nextMs > range.endMs
      ? { type: "matrix", series: [], ...noNotes }
      : await evaluate({ ...range, startMs: nextMs });
  return { ...rest, series: joinRanges(sliceOf(series, range.startMs, steps, range.stepMs), rest.series) };
}

const noNotes: QueryNotes = { warnings: [], infos: [], samplesUsed: 0 };

/** Returns how many leading steps of a range can be taken from the cached result. */
function cachedSteps(
  { startMs: knownStartMs, endMs: knownEndMs, changes: knownChanges, change }: KnownResult,
  changes: ChangeLog,
  { startMs, stepMs, reachMs, count }: QueryRange & { readonly reachMs: number; readonly count: number },
): number {
  if (knownChanges !== changes || knownStartMs > startMs || knownEndMs < startMs) return 0;
  const changedMs = changes.firstChangedAfter(change, startMs - reachMs, knownEndMs);
  const untilMs = Math.min(knownEndMs, changedMs - 1);
  return Math.max(0, Math.min(count, Math.floor((untilMs - startMs) / stepMs) + 1));
}

/** Returns the part of each series in `count` steps from `startMs`. Series without a value there are left out. */
function sliceOf(
  series: readonly SeriesValues[],
  startMs: number,
  count: number,
  stepMs: number,
): SeriesValues[] {
  const endMs = startMs + (count - 1) * stepMs;
  let last: { readonly all: Float64Array; readonly part: Float64Array } | undefined;
  const found: SeriesValues[] = [];
  for (const { labels, timestampsMs, values, histograms: runs } of series) {
    let from = 0;
    while (from < timestampsMs.length && timestampsMs[from]! < startMs) from++;
    let to = timestampsMs.length;
    while (to > from && timestampsMs[to - 1]! > endMs) to--;
    const histograms = runs && copyRuns(runs, startMs - 1, endMs);
    if (from === to && !histograms?.length) continue;
    // Series that shared a timestamp array keep sharing it, so that it is formatted only once.
    if (last?.all !== timestampsMs) last = { all: timestampsMs, part: timestampsMs.slice(from, to) };
    const floats = { labels, timestampsMs: last.part, values: values.slice(from, to) };
    found.push(histograms?.length ? { ...floats, histograms } : floats);
  }
  return found;
}

/** Concatenates the series of consecutive ranges, and returns them sorted by labels. `second` may have several ranges, in order. */
export function joinRanges(first: readonly SeriesValues[], second: readonly SeriesValues[]): SeriesValues[] {
  if (second.length === 0) return [...first];
  const all = new Map<string, SeriesValues>(first.map((one) => [one.labels.key, one]));
  let last: { readonly a: Float64Array; readonly b: Float64Array; readonly both: Float64Array } | undefined;
  for (const one of second) {
    const before = all.get(one.labels.key);
    if (before === undefined) {
      all.set(one.labels.key, one);
      continue;
    }
    const [a, b] = [before.timestampsMs, one.timestampsMs];
    if (last?.a !== a || last.b !== b) last = { a, b, both: concatenated(a, b) };
    const values = concatenated(before.values, one.values);
    const floats = { labels: one.labels, timestampsMs: last.both, values };
    const histograms = (before.histograms ?? one.histograms) && joinRuns(before.histograms, one.histograms);
    all.set(one.labels.key, histograms === undefined ? floats : { ...floats, histograms });
  }
  return [...all.values()].sort((a, b) => Labels.compare(a.labels, b.labels));
}

function concatenated(a: Float64Array, b: Float64Array): Float64Array {
  const both = new Float64Array(a.length + b.length);
  both.set(a);
  both.set(b, a.length);
  return both;
}
