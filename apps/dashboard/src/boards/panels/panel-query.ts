import { expandDurations, hasVariable } from "@mon/promql/internal";
import type { PromqlResult, When } from "../../api/promql.ts";
import { type Grid, gridOver } from "../../charts/step.ts";
import type { Interval } from "../../time/time-range.ts";
import { groupBy } from "./group-by.ts";

/** What decides the times at which the queries of a panel are evaluated. */
export interface PanelPlan {
  readonly interval: Interval;
  readonly nowMs: number;
  readonly stepMsMin: number;
  readonly pointsMax: number | undefined;
}

export interface PanelResult extends PromqlResult {
  /** Set if the query has no current value, and the result has the values of this earlier time. */
  readonly asOfMs?: number;
}

export type Evaluator = (query: string, when: When) => Promise<PromqlResult>;

export const POINTS_MAX = 300;
/** The broker's limit is 11,000 steps. */
const STEPS_PER_REQUEST = 10_000;
const REQUESTS_MAX = 10;
/** The sample interval that the broker uses if it cannot measure one. */
const ASSUMED_INTERVAL_MS = 15_000;
/** A shorter minimum step may be less than the sample interval, which the broker measures. */
const SAMPLE_INTERVAL_MS_MIN = 60_000;

/** Returns the steps of a panel's chart. */
export function gridOf({ interval, nowMs, stepMsMin, pointsMax = POINTS_MAX }: PanelPlan): Grid {
  return gridOver(interval, Math.min(pointsMax, POINTS_MAX), nowMs, stepMsMin);
}

/** Evaluates a query for a chart, or for the minimum, mean or maximum of one. */
export function evaluateLines(
  query: string,
  plan: PanelPlan,
  evaluate: Evaluator,
  offsetMs = 0,
): Promise<PromqlResult> {
  const { startMs, endMs, stepMs } = gridOf(plan);
  // With a step of an hour, `increase(x[1h])` means each hour of the clock, and not the busiest 60 minutes.
  const keepsPeaks =
    stepMs !== plan.stepMsMin ||
    !/(?:increase|delta|changes|_over_time)\s*\(/.test(query) ||
    hasVariable(query, "interval");
  return evaluate(prepared(query, plan, stepMs), {
    startMs: startMs - offsetMs,
    endMs: endMs - offsetMs,
    stepMs,
    keepsPeaks,
  });
}

/** Evaluates a query at the times that a calculation needs. */
export async function evaluateFigures(
  query: string,
  calculation: string,
  plan: PanelPlan,
  evaluate: Evaluator,
): Promise<PanelResult> {
  if (["min", "mean", "max"].includes(calculation)) return evaluateLines(query, plan, evaluate);
  if (calculation === "sum" || calculation === "count") return evaluateTerms(query, plan, evaluate);
  const { interval, stepMsMin, pointsMax } = plan;
  const { stepMs } = gridOf(plan);
  const endMs = Math.min(interval.endMs, plan.nowMs);
  const startMs = endMs - Math.max(0, Math.floor((endMs - interval.startMs) / stepMs)) * stepMs;
  const text = prepared(query, plan, stepMs);
  if (!calculation.startsWith("last")) return evaluate(text, { startMs, endMs, stepMs });

  const hasStep = (stepMsMin > 0 || pointsMax !== undefined) && hasVariable(query, "interval");
  const current = await evaluate(
    text,
    hasStep ? { startMs: endMs, endMs, stepMs } : { atMs: endMs, interval },
  );
  if (calculation === "last" || lastTimeOf(current) > 0) return current;
  const past = await evaluate(text, { startMs, endMs, stepMs });
  const asOfMs = lastTimeOf(past);
  return asOfMs > 0 ? { ...past, asOfMs } : current;
}

/** Evaluates the terms of a sum, whose steps must cover the range exactly once. */
async function evaluateTerms(query: string, plan: PanelPlan, evaluate: Evaluator): Promise<PromqlResult> {
  const endMs = Math.min(plan.interval.endMs, plan.nowMs);
  const run = async (stepMs: number): Promise<PromqlResult> => {
    const steps = Math.max(1, Math.round((endMs - plan.interval.startMs) / stepMs));
    if (steps > STEPS_PER_REQUEST * REQUESTS_MAX)
      throw new RangeError(
        `a sum can have ${STEPS_PER_REQUEST * REQUESTS_MAX} steps, and this one has ${steps}: choose a shorter range`,
      );
    const parts: PromqlResult[] = [];
    for (let startMs = endMs - (steps - 1) * stepMs; startMs <= endMs; startMs += STEPS_PER_REQUEST * stepMs)
      parts.push(
        await evaluate(prepared(query, plan, stepMs), {
          startMs,
          endMs: Math.min(endMs, startMs + (STEPS_PER_REQUEST - 1) * stepMs),
          stepMs,
        }),
      );
    return concatenated(parts);
  };
  const { stepMs } = gridOf(plan);
  if (hasVariable(query, "rate_interval")) return run(stepMs);
  // A fixed range, as in `increase(x[1m])`, adds up only with the step that its author chose.
  if (!hasVariable(query, "interval")) return run(plan.stepMsMin || stepMs);
  const result = await run(stepMs);
  // `$__interval` is at least the sample interval, so shorter steps overlap.
  const intervalMs = Math.ceil((result.sampling?.intervalMs || ASSUMED_INTERVAL_MS) / 1_000) * 1_000;
  return intervalMs > stepMs ? run(intervalMs) : result;
}

function concatenated(parts: readonly PromqlResult[]): PromqlResult {
  const groups = groupBy(
    parts.flatMap(({ series }) => series),
    ({ labels }) => JSON.stringify(labels),
  );
  const series = [...groups.values()].map((pieces) => ({
    labels: pieces[0]!.labels,
    timesMs: pieces.flatMap(({ timesMs }) => timesMs),
    values: pieces.flatMap(({ values }) => values),
  }));
  return { ...parts[0]!, series, warnings: parts.flatMap(({ warnings }) => warnings) };
}

/** Expands the variables that the broker cannot derive from the steps. As in Grafana, a minimum step counts as the sample interval. */
function prepared(query: string, { interval, nowMs, stepMsMin }: PanelPlan, stepMs: number): string {
  return expandDurations(query, {
    range: Math.min(interval.endMs, nowMs) - interval.startMs,
    ...(stepMsMin >= SAMPLE_INTERVAL_MS_MIN && {
      rate_interval: Math.max(stepMs + stepMsMin, 4 * stepMsMin),
    }),
  });
}

/** Returns the latest time at which a result has a number, or 0. */
function lastTimeOf({ series }: PromqlResult): number {
  return series.reduce(
    (lastMs, { timesMs, values }) =>
      Math.max(lastMs, ...timesMs.filter((_, index) => !Number.isNaN(values[index])).slice(-1)),
    0,
  );
}
