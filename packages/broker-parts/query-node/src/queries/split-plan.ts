/** Decides how one query is divided among several workers. */

import { type Expression, PromqlError, parse, type QueryRange } from "@mon/promql";
import { operandsOf, reachOf } from "@mon/promql/internal";
import type { PromqlInput } from "./task.ts";

/** A part covers at least this much time. Below it, finding the series, which each part repeats, is most of the work. */
const partMsMin = 3 * 3_600_000;
/** Each part may start a worker, which takes 30 to 50 MiB. The default number of concurrent queries can start as many. */
const partsMax = 8;
/** A split by instance may hold the values of all series at once, where one worker would stream them. */
const shardedStepsMax = 256;

export type SplitPlan =
  /** Each part evaluates the whole query for some consecutive steps. */
  | { readonly by: "time"; readonly parts: number; readonly ranges: readonly QueryRange[] }
  /** Each part evaluates the expressions with long ranges for a shard of the instances, and one worker evaluates the rest. */
  | { readonly by: "instance"; readonly parts: number };

/** Returns a plan for up to this many workers, or undefined if the query is invalid, or would not gain from a split. */
export function planSplit({ query, at }: PromqlInput, workers: number = partsMax): SplitPlan | undefined {
  const range = typeof at === "number" ? { startMs: at, endMs: at, stepMs: 0 } : at;
  const expression = workers > 1 ? tryParse(query, range) : undefined;
  if (expression === undefined || range.endMs < range.startMs) return undefined;
  const ranges = splitRange(range, reachOf(expression), workers);
  if (ranges.length > 1) return { by: "time", parts: ranges.length, ranges };
  if (range.endMs - range.startMs > shardedStepsMax * range.stepMs) return undefined;
  return hasLongRange(expression) ? { by: "instance", parts: workers } : undefined;
}

/** Whether a read of this many milliseconds is worth splitting by instance. */
export function isLongRange(rangeMs: number): boolean {
  return rangeMs >= 2 * partMsMin;
}

function tryParse(query: string, { startMs, endMs, stepMs }: QueryRange): Expression | undefined {
  try {
    return parse(query, { stepMs, rangeMs: endMs - startMs });
  } catch (error) {
    // The evaluation reports it.
    if (error instanceof PromqlError) return undefined;
    throw error;
  }
}

/** Two neighbouring parts both read the samples of `reachMs`, so a part is at least twice that long. */
function splitRange(
  { startMs, endMs, stepMs }: QueryRange,
  reachMs: number | undefined,
  workers: number,
): QueryRange[] {
  if (reachMs === undefined || stepMs < 1 || !Number.isInteger(startMs) || !Number.isInteger(stepMs))
    return [];
  const steps = Math.floor((endMs - startMs) / stepMs) + 1;
  const length = Math.min(workers, steps, Math.floor((endMs - startMs) / Math.max(partMsMin, 2 * reachMs)));
  const startOf = (part: number): number => startMs + Math.floor((part * steps) / length) * stepMs;
  return Array.from({ length }, (_, part) => ({
    startMs: startOf(part),
    endMs: startOf(part + 1) - stepMs,
    stepMs,
  }));
}

function hasLongRange(expression: Expression): boolean {
  return expression.kind === "matrixSelector"
    ? isLongRange(expression.rangeMs)
    : operandsOf(expression).some(hasLongRange);
}
