import type { Matcher } from "@mon/store";
import type { HostUsage, SeriesLister } from "@mon/store/internal";

/** A series counts at a time if it has a sample in this period before it. */
const activeMs = 600_000;

/**
 * Lists the series that were being written at a time, as usage in which only one of the two periods is set. Stores know their usage
 * only for today and yesterday, but list the series of any range.
 */
export async function* usageAt(
  view: SeriesLister,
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
  for await (const { hostId, series } of view.series({ ...selector, range, checksRange: true }))
    yield { hostId, series: series.map((one) => ({ series: one, ...figures })), recentMs: 0, missing: [] };
}
