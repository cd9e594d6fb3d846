import { Code, ConnectError, createClient, type Transport } from "@connectrpc/connect";
import { PromqlService } from "@mon/proto";
import type { Grid } from "../charts/step.ts";

/** A series of a PromQL result. The result of an instant query has one sample in each series. */
export interface ResultSeries {
  readonly labels: Readonly<Record<string, string>>;
  readonly timesMs: readonly number[];
  readonly values: readonly number[];
}

export interface PromqlResult {
  readonly series: readonly ResultSeries[];
  /** Why the result may be incomplete or misleading, in the broker's words. */
  readonly warnings: readonly string[];
}

/** This is longer than the broker's own query timeout, so that the user sees the broker's error, which explains what to do. */
const QUERY_TIMEOUT_MS = 120_000;

/**
 * Evaluates PromQL, with the results of `/api/v1/query` and `/api/v1/query_range`.
 *
 * @param when - the timestamp of an instant query, or the steps of a range query
 * @throws {ConnectError} with the broker's reason
 */
export async function evaluate(
  transport: Transport,
  query: string,
  when: number | Grid,
  signal: AbortSignal,
): Promise<PromqlResult> {
  const { startMs, endMs, stepMs } =
    typeof when === "number" ? { startMs: when, endMs: when, stepMs: 0 } : when;
  const whole = (ms: number): bigint => BigInt(Math.floor(ms));
  const request = { query, startMs: whole(startMs), endMs: whole(endMs), stepMs: whole(stepMs) };
  const series: ResultSeries[] = [];
  let isComplete = false;
  const warnings = new Set<string>();
  for await (const part of createClient(PromqlService, transport).evaluate(request, {
    signal,
    timeoutMs: QUERY_TIMEOUT_MS,
  })) {
    for (const { labels, timestampsMs: timesMs, values } of part.series)
      series.push({
        labels: Object.fromEntries(labels.map(({ name, value }) => [name, value])),
        timesMs,
        values,
      });
    isComplete = part.summary !== undefined;
    for (const warning of [...part.warnings, ...(part.summary?.missing ?? [])]) warnings.add(warning);
  }
  if (!isComplete) throw new ConnectError("the response was cut short", Code.DataLoss);
  return { series, warnings: [...warnings] };
}
