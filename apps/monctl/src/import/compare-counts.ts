import { Code, ConnectError } from "@connectrpc/connect";
import type { Context } from "../context.ts";
import { matchersFromSelector } from "../matchers.ts";
import { formatSelector, type Selector } from "../selector.ts";
import { isBrokerUnavailable, withRetries } from "./retries.ts";
import type { TimeRange } from "./series-filters.ts";
import { spanOf, type Totals } from "./totals.ts";

/** The sample counts of one metric in the source and in mon. */
interface ComparedMetric {
  readonly metric: string;
  readonly source: number;
  readonly mon: number;
}

/** The total sample counts in the source and in mon. */
export interface Comparison {
  readonly source: number;
  readonly mon: number;
  /** The metrics of which mon has fewer samples. Having more is not an error, because mon may also get them from elsewhere. */
  readonly missing: readonly ComparedMetric[];
}

/** The approximate number of samples that one call counts. */
const callSamples = 20_000_000;
/** If the broker times out on a range or finds it too large, the range is halved, down to this length. */
const rangeMsMin = 60_000;
/** The broker ends a call after its own timeout for queries, which is at most this long. */
const timeoutMs = 600_000;

/**
 * Asks the broker to count the samples of each imported metric, and compares the counts with those read from the source.
 *
 * @returns undefined if the caller may not query
 */
export async function compareCounts(
  context: Context,
  selector: Selector,
  totals: Totals,
): Promise<Comparison | undefined> {
  const stored = await countStored(context, selector, totals).catch((error: unknown) => {
    if (error instanceof ConnectError && error.code === Code.PermissionDenied) return undefined;
    throw error;
  });
  context.output.endProgress();
  if (stored === undefined) return undefined;
  const compared = Array.from(
    totals.metrics,
    ([metric, { samples }]): ComparedMetric => ({
      metric,
      source: samples,
      mon: stored.get(totals.renamed.get(metric) ?? metric) ?? 0,
    }),
  );
  return {
    source: compared.reduce((sum, { source }) => sum + source, 0),
    mon: compared.reduce((sum, { mon }) => sum + mon, 0),
    missing: compared.filter(({ source, mon }) => mon < source),
  };
}

/** Counts the stored samples in the imported range, by stored metric name. */
async function countStored(
  context: Context,
  selector: Selector,
  totals: Totals,
): Promise<Map<string, number>> {
  const counts = new Map<string, number>();
  const span = spanOf(totals);
  if (span === undefined) return counts;
  const { firstMs, lastMs } = span;
  const { imports } = await context.broker();
  const { matchers } = matchersFromSelector(formatSelector(storedSeries(selector, totals)));
  const count = async ({ startMs, endMs }: TimeRange): Promise<void> => {
    const request = { matchers, startMs: BigInt(startMs), endMs: BigInt(endMs) };
    const call = () => imports.countSamples(request, { timeoutMs, signal: context.stop });
    const { metrics } = await withRetries(context, call, isBrokerUnavailable);
    for (const { name, samples } of metrics) counts.set(name, (counts.get(name) ?? 0) + Number(samples));
  };
  const spanMs = lastMs + 1 - firstMs;
  let lengthMs = Math.max(rangeMsMin, Math.ceil(spanMs * Math.min(1, callSamples / totals.read)));
  for (let startMs = firstMs; startMs <= lastMs; ) {
    context.output.progress(
      `comparing sample counts: ${Math.floor((100 * (startMs - firstMs)) / spanMs)}%`,
      context.now(),
    );
    try {
      await count({ startMs, endMs: Math.min(lastMs, startMs + lengthMs - 1) });
      startMs += lengthMs;
    } catch (error) {
      const isTooLarge =
        error instanceof ConnectError && [Code.ResourceExhausted, Code.DeadlineExceeded].includes(error.code);
      if (!isTooLarge || lengthMs <= rangeMsMin) throw error;
      lengthMs = Math.ceil(lengthMs / 2);
    }
  }
  return counts;
}

/** Returns the selector with its metric name as a matcher. If the broker has renamed any metric, it matches every name. */
function storedSeries({ name, matchers }: Selector, { renamed }: Totals): Selector {
  const isKept = renamed.size === 0;
  const ofName =
    isKept && name !== ""
      ? ({ operator: "=", value: name } as const)
      : ({ operator: "!=", value: "" } as const);
  return {
    name: "",
    matchers: [
      { label: "__name__", ...ofName },
      ...matchers.filter(({ label }) => isKept || label !== "__name__"),
    ],
  };
}
