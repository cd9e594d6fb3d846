import type { Labels } from "@mon/promql";
import { hostLabels } from "@mon/promql/internal";
import { InstancePlaces, matchersForValues, SeriesSelection } from "@mon/query-node";
import type { Matcher, Series, TimeRange } from "@mon/store";
import {
  isPastRuleHost,
  LabelTally,
  type MemoryAccount,
  partLabel,
  type QueryShortcuts,
  type SeriesLister,
  wholeSeriesOf,
} from "@mon/store/internal";
import { largestOf } from "./largest.ts";

/** Which series to count. */
export interface CountRequest {
  /** An empty list selects all series. */
  readonly selectors: readonly (readonly Matcher[])[];
  readonly range: TimeRange | undefined;
  readonly nowMs: number;
  readonly signal: AbortSignal;
  readonly memory?: MemoryAccount;
}

/** Rules may still be writing under the ids of the last hour for this long. */
const handOverMs = 300_000;

/**
 * Counts the labels of series from the index. Stored series with equal labels count once, as they are one in PromQL. Only series that
 * may have the labels of another are compared.
 */
export async function countSeries(
  view: SeriesLister & QueryShortcuts,
  { selectors, range, nowMs, signal, memory }: CountRequest,
): Promise<LabelTally> {
  const selection = new SeriesSelection(selectors);
  const scope = { signal, ...(range && { range }) };
  const indexed =
    selectors.length === 0 && range === undefined ? await view.labelCounts(signal, memory) : undefined;
  // The index counts each part of a native histogram.
  const counts = indexed?.tally.byLabel.has(partLabel) ? undefined : indexed;
  const tally = counts?.tally ?? new LabelTally(memory);
  const otherHostIds = new Set(counts?.otherHostIds);
  const places = new InstancePlaces();
  const isCounted = (hostId: string, series: Series): boolean =>
    counts === undefined ? places.isAtHome(hostId, series) : !otherHostIds.has(hostId);
  // Rules repeat their series under new ids every hour, so only the current hour is counted.
  const isWanted = (hostId: string): boolean =>
    range !== undefined || !isPastRuleHost(hostId, nowMs - handOverMs);

  const doubtful = new Map<string, { hostId: string; series: Series; labels: Labels }>();
  const listed = { ...scope, ...(counts && { hostIds: counts.otherHostIds.filter(isWanted) }) };
  for await (const { hostId, series } of selection.list(view, listed)) {
    for (const one of isWanted(hostId) ? wholeSeriesOf(series) : []) {
      if (isCounted(hostId, one)) tally.addSeries(hostId, one);
      else {
        const labels = hostLabels(hostId, one);
        memory?.hold(2 * labels.byteSize);
        doubtful.set(labels.key, { hostId, series: one, labels });
      }
    }
  }
  const names = new Set<string>();
  for (const { series, labels } of doubtful.values()) {
    const instance = labels.get("instance");
    const isKnownInstance = instance === "" || tally.byLabel.get("instance")?.has(instance);
    if (isKnownInstance && tally.byLabel.get("__name__")?.has(series.name)) names.add(series.name);
  }
  for (const matcher of matchersForValues("__name__", names)) {
    for await (const { hostId, series } of selection.and([matcher]).list(view, scope))
      for (const one of wholeSeriesOf(series))
        if (isCounted(hostId, one)) doubtful.delete(hostLabels(hostId, one).key);
  }
  for (const { hostId, series } of doubtful.values()) tally.addSeries(hostId, series);
  return tally;
}

interface Entry {
  readonly name: string;
  readonly value: number;
}

/** What `/api/v1/status/tsdb` shows in addition to the counts. */
export interface TsdbStatusOptions {
  /** The length of each list. */
  readonly limit: number;
  readonly focusLabel: string;
  readonly minTime: number;
  readonly maxTime: number;
}

/**
 * Returns the data of `/api/v1/status/tsdb`: the fields of Prometheus, and those that VictoriaMetrics adds.
 *
 * @see https://prometheus.io/docs/prometheus/latest/querying/api/#tsdb-stats
 */
export function tsdbStatus(
  { series, byLabel }: LabelTally,
  { limit, focusLabel, minTime, maxTime }: TsdbStatusOptions,
): object {
  const top = (entries: Iterable<Entry>): Entry[] => largestOf(entries, limit, ({ value }) => value);
  const labels = Array.from(byLabel, ([name, values]) => {
    const entries: Entry[] = [];
    let count = 0;
    let bytes = 0;
    for (const [value, counter] of values) {
      entries.push({ name: value, value: counter.series });
      count += counter.series;
      bytes += counter.series * Buffer.byteLength(value);
    }
    return { name, values: values.size, count, bytes, largest: top(entries) };
  });
  const largestValuesOf = (label: string): Entry[] =>
    labels.find(({ name }) => name === label)?.largest ?? [];
  const topLabels = (figure: "values" | "count" | "bytes"): Entry[] =>
    top(labels.map((label) => ({ name: label.name, value: label[figure] })));
  const sumOf = (figure: "values" | "count"): number => labels.reduce((sum, label) => sum + label[figure], 0);
  const pairs = labels.flatMap((label) =>
    label.largest.map(({ name, value }) => ({ name: `${label.name}=${name}`, value })),
  );
  return {
    headStats: { numSeries: series, numLabelPairs: sumOf("values"), chunkCount: 0, minTime, maxTime },
    seriesCountByMetricName: largestValuesOf("__name__"),
    labelValueCountByLabelName: topLabels("values"),
    memoryInBytesByLabelName: topLabels("bytes"),
    seriesCountByLabelValuePair: top(pairs),
    totalSeries: series,
    totalLabelValuePairs: sumOf("count"),
    seriesCountByLabelName: topLabels("count"),
    seriesCountByFocusLabelValue: largestValuesOf(focusLabel),
  };
}
