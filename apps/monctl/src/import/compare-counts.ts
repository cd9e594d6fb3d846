import { Code, ConnectError } from "@connectrpc/connect";
import { eachMessageWithin } from "../broker.ts";
import type { Context } from "../context.ts";
import { MonctlError } from "../errors.ts";
import { formatSelector, type Selector } from "../selector.ts";
import type { TimeRange } from "./series-filters.ts";
import type { Totals } from "./totals.ts";

/** The samples of a metric in the source and in mon. */
interface ComparedMetric {
  readonly metric: string;
  readonly source: number;
  readonly mon: number;
}

/** The samples that queries count in the source and in mon. */
export interface Comparison {
  readonly source: number;
  readonly mon: number;
  /** The metrics of which mon has fewer. It may have more, if it has also received them in another way. */
  readonly missing: readonly ComparedMetric[];
}

/** What one query should read at most: a tenth of a broker's default limit. */
const querySamples = 5_000_000;
/** A range that the broker refuses is halved, down to this length. */
const rangeMsMin = 60_000;

/**
 * Counts the samples of each imported metric by a query, and compares them with those that the source has sent.
 *
 * @returns undefined if the caller may not query
 */
export async function compareCounts(
  context: Context,
  selector: Selector,
  totals: Totals,
): Promise<Comparison | undefined> {
  const matchers = selector.matchers.filter(({ label }) => label !== "__name__");
  const compared: ComparedMetric[] = [];
  try {
    for (const [metric, { samples, firstMs, lastMs }] of totals.metrics) {
      context.output.progress(
        `comparing sample counts: ${compared.length} of ${totals.metrics.size} metrics`,
        context.now(),
      );
      const name = { label: "__name__", operator: "=", value: totals.renamed.get(metric) ?? metric } as const;
      const series = formatSelector({ name: "", matchers: [name, ...matchers] });
      compared.push({
        metric,
        source: samples,
        mon: await count(context, series, { startMs: firstMs, endMs: lastMs }, samples),
      });
    }
  } catch (error) {
    if (error instanceof ConnectError && error.code === Code.PermissionDenied) return undefined;
    throw error;
  } finally {
    context.output.endProgress();
  }
  return {
    source: compared.reduce((sum, { source }) => sum + source, 0),
    mon: compared.reduce((sum, { mon }) => sum + mon, 0),
    missing: compared.filter(({ source, mon }) => mon < source),
  };
}

async function count(context: Context, series: string, range: TimeRange, expected: number): Promise<number> {
  const { startMs, endMs } = range;
  const isDivisible = endMs - startMs > rangeMsMin;
  try {
    if (expected <= querySamples || !isDivisible) return await query(context, series, range);
  } catch (error) {
    const isTooLarge =
      error instanceof ConnectError && [Code.ResourceExhausted, Code.DeadlineExceeded].includes(error.code);
    if (!isTooLarge || !isDivisible) throw error;
  }
  const middleMs = Math.floor((startMs + endMs) / 2);
  const earlier = await count(context, series, { startMs, endMs: middleMs }, expected / 2);
  return earlier + (await count(context, series, { startMs: middleMs + 1, endMs }, expected / 2));
}

async function query(context: Context, series: string, { startMs, endMs }: TimeRange): Promise<number> {
  const { promql } = await context.broker();
  // The range of a selector excludes its start.
  const request = {
    query: `sum(count_over_time(${series}[${endMs - startMs + 1}ms]))`,
    endMs: BigInt(endMs),
  };
  let samples = 0;
  for await (const { series, summary } of eachMessageWithin(context.settings.timeoutMs, (silence) =>
    promql.evaluate(request, { signal: AbortSignal.any([context.stop, silence]) }),
  )) {
    samples += series[0]?.values[0] ?? 0;
    if (summary?.partial === true)
      throw new MonctlError(
        "MONCTL_UNREACHABLE",
        `cannot compare the sample counts: ${summary.missing.join("; ")}`,
      );
  }
  return samples;
}
