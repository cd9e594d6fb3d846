import { Code, ConnectError, createClient, type Transport } from "@connectrpc/connect";
import { PromqlService, type Sampling } from "@mon/proto";
import type { Grid } from "../charts/step.ts";
import type { Interval } from "../time/time-range.ts";
import { queryTurnsOfPage } from "./query-turns.ts";

export type Statistics = Readonly<Record<"last" | "min" | "mean" | "max", number | undefined>>;

/** A series of a PromQL result. The result of an instant query has one sample in each series. */
export interface ResultSeries {
  readonly labels: Readonly<Record<string, string>>;
  readonly timesMs: readonly number[];
  readonly values: readonly number[];
  /** Set if the values are peaks, from which these figures cannot be computed. */
  readonly statistics?: Statistics | undefined;
}

export interface PromqlResult {
  /** The PromQL that was evaluated, with the values of its variables. */
  readonly query: string;
  /** Set for a query with variables or peaks. */
  readonly sampling?: Sampling | undefined;
  readonly series: readonly ResultSeries[];
  /** Why the result may be incomplete or misleading, in the broker's words. */
  readonly warnings: readonly string[];
}

/** The steps of a range query. With `keepsPeaks`, each has its peak or dip instead of the value at its end. */
type Steps = Grid & { readonly keepsPeaks?: boolean };

/** The timestamp of an instant query, and the interval that `$__range` stands for. */
interface Instant {
  readonly atMs: number;
  readonly interval: Interval;
}

export type When = number | Instant | Steps;

function stepsOf(when: When): Steps {
  if (typeof when === "number") return { startMs: when, endMs: when, stepMs: 0 };
  return "atMs" in when ? { startMs: when.interval.startMs, endMs: when.atMs, stepMs: 0 } : when;
}

/** This is longer than the broker's own query timeout, so that the user sees the broker's error, which explains what to do. */
const QUERY_TIMEOUT_MS = 120_000;
const turns = queryTurnsOfPage();

/**
 * Evaluates PromQL. The broker expands `$__interval`, `$__rate_interval` and `$__range`.
 *
 * @param when - the timestamp of an instant query, or the steps of a range query
 * @throws {ConnectError} with the broker's reason
 */
export function evaluate(
  transport: Transport,
  query: string,
  when: When,
  signal: AbortSignal,
): Promise<PromqlResult> {
  return turns.run(() => evaluateNow(transport, query, when, signal), signal);
}

async function evaluateNow(
  transport: Transport,
  query: string,
  when: When,
  signal: AbortSignal,
): Promise<PromqlResult> {
  const { startMs, endMs, stepMs, keepsPeaks = false } = stepsOf(when);
  const whole = (ms: number): bigint => BigInt(Math.floor(ms));
  const request = { query, keepsPeaks, startMs: whole(startMs), endMs: whole(endMs), stepMs: whole(stepMs) };
  const series: ResultSeries[] = [];
  let sampling: Sampling | undefined;
  let isComplete = false;
  const warnings = new Set<string>();
  for await (const part of createClient(PromqlService, transport).evaluate(request, {
    signal,
    timeoutMs: QUERY_TIMEOUT_MS,
  })) {
    for (const { labels, timestampsMs: timesMs, values, statistics } of part.series)
      series.push({
        labels: Object.fromEntries(labels.map(({ name, value }) => [name, value])),
        timesMs,
        values,
        statistics,
      });
    sampling = part.sampling;
    isComplete = part.summary !== undefined;
    for (const warning of [...part.warnings, ...(part.summary?.missing ?? [])]) warnings.add(warning);
  }
  if (!isComplete) throw new ConnectError("the response was cut short", Code.DataLoss);
  return { query: sampling?.query ?? query, sampling, series, warnings: [...warnings] };
}
