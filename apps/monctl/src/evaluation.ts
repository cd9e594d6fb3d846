import { Code, ConnectError } from "@connectrpc/connect";
import { Labels, queryInstant, queryRange, type SeriesValues } from "@mon/promql";
import type { QuerySummary } from "@mon/proto";
import { type Broker, eachMessageWithin } from "./broker.ts";
import { BrokerSource } from "./broker-source.ts";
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

/** Evaluates a query that returns a scalar or an instant vector. It runs in the broker, or locally if the broker is too old. */
export async function evaluate(context: Context, query: string, times: Times): Promise<Evaluation> {
  const broker = await context.broker();
  try {
    return await evaluateInBroker(broker, context, query, times);
  } catch (error) {
    if (!(error instanceof ConnectError) || !isUnknownCall(error)) throw error;
    return await evaluateHere(broker, context, query, times);
  }
}

/**
 * Whether the broker may lack the method. A secured broker returns PermissionDenied for an unknown method. If the role is really
 * wrong, the fallback fails with the same code when it reads samples.
 */
function isUnknownCall({ code }: ConnectError): boolean {
  return code === Code.Unimplemented || code === Code.PermissionDenied;
}

async function evaluateInBroker(
  broker: Broker,
  { settings, stop }: Context,
  query: string,
  { startMs, endMs, stepMs }: Times,
): Promise<Evaluation> {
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

async function evaluateHere(
  broker: Broker,
  context: Context,
  query: string,
  times: Times,
): Promise<Evaluation> {
  const source = new BrokerSource(broker, context);
  const options = { signal: context.stop };
  const evaluation = (series: readonly SeriesValues[], warnings: readonly string[]): Evaluation => ({
    series,
    summary: { ...source.summary, series: series.length },
    warnings,
  });
  if (times.stepMs > 0) {
    const { series, warnings } = await queryRange(source, query, times, options);
    return evaluation(series, warnings);
  }
  const result = await queryInstant(source, query, times.endMs, options);
  const vector = result.type === "vector" ? result.samples : [];
  const samples = result.type === "scalar" ? [{ labels: Labels.empty, value: result.value }] : vector;
  const timestampsMs = Float64Array.of(times.endMs);
  return evaluation(
    samples.map(({ labels, value }) => ({ labels, timestampsMs, values: Float64Array.of(value) })),
    result.warnings,
  );
}
