import type { SeriesSelector } from "@mon/store";
import type { StatsReporter } from "@mon/store/internal";

/** Comparing the copies of a host costs as much as listing about ten series, and the round trip as much as several thousand. */
const worthMin = { series: 20_000, seriesPerHost: 20 } as const;

/** Whether a selection probably has so many series that comparing the copies first costs less than listing or reading all of them. */
export async function isWorthDividing(
  { hostIds, matchers = [], isForLabelNames }: SeriesSelector,
  store: StatsReporter,
): Promise<boolean> {
  const isNarrow = matchers.some(
    ({ label, type, value }) => label === "__name__" || (type === "=" && value !== ""),
  );
  if (hostIds !== undefined || isForLabelNames || isNarrow) return false;
  const { series, hosts } = await store.stats();
  return series >= Math.max(worthMin.series, worthMin.seriesPerHost * hosts);
}
