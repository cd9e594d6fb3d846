import { groupByWholeSeries, isHistogramPart, isSameWholeSeries } from "@mon/store/internal";
import type { FoundSeries } from "./search.ts";

/** Puts the parts of each native histogram of a host next to each other. Returns undefined if the host has none. */
export function byHistogram(series: readonly FoundSeries[]): FoundSeries[] | undefined {
  if (!series.some(({ shape }) => isHistogramPart(shape))) return undefined;
  const ordered: FoundSeries[] = [];
  for (const ofTarget of Map.groupBy(series, ({ target }) => target).values())
    for (const group of groupByWholeSeries(ofTarget, ({ shape }) => shape))
      for (const one of group) ordered.push(one);
  return ordered;
}

/** Whether a result may end after the series at `index`, because that would not divide a histogram. */
export function mayEndAfter(series: readonly FoundSeries[], index: number): boolean {
  const [one, next] = [series[index]!, series[index + 1]];
  return next?.target !== one.target || !isSameWholeSeries(one.shape, next.shape);
}
