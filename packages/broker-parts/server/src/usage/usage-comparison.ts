import { isStaleMarker } from "@mon/promql/internal";
import type { Matcher } from "@mon/store";
import type { HostUsage, Querier } from "@mon/store/internal";

/** A series counts at a time if it has a sample in this period before it, and its sender has not ended it since. */
const activeMs = 600_000;

/**
 * Lists the series that were being written at a time, as usage in which only one of the two periods is set. Stores know their usage
 * only for today and yesterday, and list series only to the hour or the day, so this reads the samples.
 */
export async function* usageAt(
  view: Querier,
  selector: { readonly matchers: readonly Matcher[]; readonly signal: AbortSignal },
  atMs: number,
  period: "before" | "after",
): AsyncGenerator<HostUsage> {
  const range = { startMs: atMs - activeMs, endMs: atMs };
  const figures = {
    bytes: 0,
    recentSamples: 0,
    hasToday: period === "after",
    hasYesterday: period === "before",
  };
  for await (const { hostId, runs, missing, release } of view.select({ ...selector, range })) {
    const active = runs
      .filter(({ values }) => values.length > 0 && !isStaleMarker(values, values.length - 1))
      .map(({ series }) => ({ series, ...figures }));
    release?.();
    yield { hostId, series: active, recentMs: 0, missing };
  }
}
