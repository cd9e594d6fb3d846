/** Decides how one query is divided among several workers. */
import { type Call, type Expression, PromqlError, parse, type QueryRange, reachOf } from "@mon/promql";
import type { PromqlInput } from "./task.ts";

/** A part covers at least this much time. Below it, finding the series, which each part repeats, is most of the work. */
const partMsMin = 3 * 3_600_000;
/** Each part may start a worker, which takes 30 to 50 MiB. The default number of concurrent queries can start as many. */
const partsMax = 8;
/** A split by series holds the values of all series at once, where one worker would stream them. */
const shardedStepsMax = 256;

export type SplitPlan =
  /** Each part evaluates the whole query for some consecutive steps. */
  | { readonly by: "time"; readonly parts: number; readonly ranges: readonly QueryRange[] }
  /** Each part evaluates these calls for a shard of the series, and one worker evaluates the rest of the query. */
  | { readonly by: "series"; readonly parts: number; readonly calls: readonly Call[] };

/** Returns a plan for up to this many workers, or undefined if the query is invalid, or would not gain from a split. */
export function planSplit({ query, at }: PromqlInput, workers: number = partsMax): SplitPlan | undefined {
  const range = typeof at === "number" ? { startMs: at, endMs: at, stepMs: 0 } : at;
  const expression = workers > 1 ? tryParse(query, range) : undefined;
  if (expression === undefined || range.endMs < range.startMs) return undefined;
  const ranges = splitRange(range, reachOf(expression), workers);
  if (ranges.length > 1) return { by: "time", parts: ranges.length, ranges };
  if (range.endMs - range.startMs > shardedStepsMax * range.stepMs) return undefined;
  const calls = shardableCalls(expression);
  return calls.length === 0 ? undefined : { by: "series", parts: workers, calls };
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

/** Lists the calls outside subqueries that read a long range, and whose value for a series depends on no other series. */
function shardableCalls(expression: Expression): Call[] {
  switch (expression.kind) {
    case "parentheses":
    case "unary":
    case "aggregation":
      return shardableCalls(expression.body);
    case "binary":
      return [expression.left, expression.right].flatMap(shardableCalls);
    case "call": {
      const [only, ...others] = expression.arguments.filter(({ kind }) => kind !== "number");
      const isLong = only?.kind === "matrixSelector" && only.rangeMs >= 2 * partMsMin;
      const isShardable = isLong && others.length === 0 && expression.name !== "absent_over_time";
      return isShardable ? [expression] : expression.arguments.flatMap(shardableCalls);
    }
    default:
      return [];
  }
}
