import { isHistogramPart, wholeSeriesKey } from "@mon/store/internal";
import type { FoundSeries } from "./search.ts";

/** Puts the parts of each native histogram of a host next to each other. Returns undefined if the host has none. */
export function byHistogram(series: readonly FoundSeries[]): FoundSeries[] | undefined {
  if (!series.some(({ shape }) => isHistogramPart(shape))) return undefined;
  return [...Map.groupBy(series, keyOf).values()].flat();
}

/** Whether a result may end after the series at `index`, because that would not divide a histogram. */
export function mayEndAfter(series: readonly FoundSeries[], index: number): boolean {
  return index + 1 === series.length || keyOf(series[index]!) !== keyOf(series[index + 1]!);
}

function keyOf({ shape, target }: FoundSeries): string {
  return target.key + wholeSeriesKey(shape);
}
