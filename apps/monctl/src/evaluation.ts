import { Labels, type SeriesValues } from "@mon/promql";
import type { QuerySummary } from "@mon/proto";
import { eachMessageWithin } from "./broker.ts";
import type { Context } from "./context.ts";
import { MonctlError } from "./errors.ts";

/** The times at which a query is evaluated. With a step of 0 it is evaluated once, at `endMs`. */
export interface Times {
  readonly startMs: number;
  readonly endMs: number;
  readonly stepMs: number;
}

/** The result of a query. A scalar is one series without labels. */
export interface Evaluation {
  readonly series: readonly SeriesValues[];
  readonly summary: QuerySummary;
  /** Why the result may be wrong. */
  readonly warnings: readonly string[];
}

/** Has the broker evaluate a query that returns a scalar or an instant vector. */
export async function evaluate(
  context: Context,
  query: string,
  { startMs, endMs, stepMs }: Times,
): Promise<Evaluation> {
  const { settings, stop } = context;
  const broker = await context.broker();
  const request = { query, startMs: BigInt(startMs), endMs: BigInt(endMs), stepMs: BigInt(stepMs) };
  const series: SeriesValues[] = [];
  let result: Evaluation | undefined;
  for await (const message of eachMessageWithin(settings.timeoutMs, (silence) =>
    broker.promql.evaluate(request, { signal: AbortSignal.any([stop, silence]) }),
  )) {
    for (const { labels, timestampsMs, values } of message.series)
      series.push({
        labels: Labels.of(labels),
        timestampsMs: Float64Array.from(timestampsMs),
        values: Float64Array.from(values),
      });
    if (message.summary !== undefined)
      result = { series, summary: message.summary, warnings: message.warnings };
  }
  if (result !== undefined) return result;
  throw new MonctlError("MONCTL_FAILURE", "the answer was cut off before its end", { hint: "try again" });
}
