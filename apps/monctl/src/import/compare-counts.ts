import { Code, ConnectError } from "@connectrpc/connect";
import type { Context } from "../context.ts";
import { matchersFromSelector } from "../matchers.ts";
import { formatSelector, type Selector } from "../selector.ts";
import { isBrokerUnavailable, withRetries } from "./retries.ts";
import type { TimeRange } from "./series-filters.ts";
import { spanOf, type Totals } from "./totals.ts";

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

/** About so many samples are counted by one call. */
const callSamples = 20_000_000;
/** A range that takes the broker too long is halved, down to this length. */
const rangeMsMin = 60_000;
/** The broker ends a call after its own timeout for queries, which is at most this long. */
const timeoutMs = 600_000;

/**
 * Has the broker count the samples of each imported metric, and compares them with those that the source has sent.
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

/** The samples in the imported range, by the name under which their metric is stored. */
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

/** A selector with the metric's name as a matcher. It takes any name if the broker has translated some. */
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
