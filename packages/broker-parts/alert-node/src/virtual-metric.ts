import type { SelectRequest, SeriesSource } from "@mon/promql";
import type { StoredSeries } from "./shared-reads.ts";

/** Returns a view in which `select` answers the selectors that name a metric. */
export function withVirtualMetric(
  { source, missing, snapshot, shares }: StoredSeries,
  name: string,
  select: SeriesSource["select"],
): StoredSeries {
  const isVirtual = ({ matchers }: SelectRequest): boolean =>
    matchers.some(({ label, type, value }) => label === "__name__" && type === "=" && value === name);
  return {
    source: { select: (request) => (isVirtual(request) ? select(request) : source.select(request)) },
    missing,
    snapshot: async (request) => (isVirtual(request) ? undefined : await snapshot?.(request)),
    shares: async (reads, signal) => (reads.some(isVirtual) ? undefined : await shares?.(reads, signal)),
  };
}
