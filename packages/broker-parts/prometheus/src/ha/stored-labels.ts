/** Remote write stores a replica's series without the replica label. Imports and reads that have this label must reach the same series. */
import { Code, ConnectError } from "@connectrpc/connect";
import type { LabelMatcher, SelectRequest, SeriesSamples, SeriesSource } from "@mon/promql";
import { valueCountOf } from "@mon/promql/internal";
import {
  bitsOf,
  type LabelPair,
  type SeriesSamples as SentSeries,
  sampleCountOf,
} from "../formats/series-samples.ts";
import { Refusal } from "../refusal.ts";
import type { HaPairs } from "./replica-filter.ts";
import {
  isSendersOwn,
  needsGroupLabel,
  type ReplicaSettings,
  replicaLabelsOf,
  shardLabel,
  shardOf,
} from "./replica-labels.ts";

/** What imports and reads need to know about HA pairs. */
export interface KnownReplicas extends Pick<HaPairs, "settings" | "labelsSinceMs"> {
  /** Returns the names of the replicas that have written to any broker. */
  replicaNames(): Promise<ReadonlySet<string>>;
}

type SentSource = AsyncIterable<SentSeries> | Iterable<SentSeries>;

/** Returns a function that gives samples the labels that remote write would. Those depend on the timestamp, so it may split a series. */
export async function replicaLabelRemover(
  pairs: KnownReplicas | undefined,
): Promise<(source: SentSource) => AsyncIterable<SentSeries & { readonly isOfReplica?: true }>> {
  if (pairs === undefined)
    return async function* (source) {
      yield* source;
    };
  const { settings } = pairs;
  const names = replicaLabelsOf(settings);
  const isReplica = await replicaTest(pairs, names[0]!);
  const isRemoved = ([name, value]: LabelPair): boolean => names.includes(name) && isReplica(value);
  const asStored = async (series: SentSeries, replica: string): Promise<SentSeries[]> => {
    const sinceMs = await pairs.labelsSinceMs();
    if (sinceMs === undefined)
      throw new ConnectError("the broker has not read the shared state yet: try again", Code.Unavailable);
    const rest = series.labels.filter((label) => !isRemoved(label));
    const shard = rest.some(([name]) => name === shardLabel) ? "" : shardOf(replica);
    const labels: readonly LabelPair[] = shard === "" ? rest : [...rest, [shardLabel, shard]];
    if (sinceMs === 0) return [{ ...series, labels }];
    const former = settings.replicaLabel === undefined ? series.labels : rest;
    return [
      partOf({ ...series, labels: former }, (timestampMs) => timestampMs < sinceMs),
      partOf({ ...series, labels }, (timestampMs) => timestampMs >= sinceMs),
    ].filter((part) => sampleCountOf(part) > 0);
  };
  return async function* (source) {
    for await (const series of source) {
      const removed = series.labels.findLast(isRemoved);
      if (removed === undefined || !isInGroup(series.labels, settings)) yield series;
      else for (const part of await asStored(series, removed[1])) yield { ...part, isOfReplica: true };
    }
  };
}

function partOf(series: SentSeries, includes: (timestampMs: number) => boolean): SentSeries {
  const { timestampsMs, values, histograms } = series;
  return {
    ...series,
    timestampsMs: timestampsMs.filter(includes),
    values: new Float64Array(bitsOf(values).filter((_, i) => includes(timestampsMs[i]!)).buffer),
    histograms: histograms?.filter(({ timestampMs }) => includes(timestampMs)),
  };
}

/**
 * Returns the series as a replica has sent them. Prometheus adds its external labels to a remote read as matchers, and removes them from
 * the response.
 *
 * @param samplesMax - limits the samples that are held for merging
 */
export function asSentByReplicas(
  source: SeriesSource,
  pairs: KnownReplicas | undefined,
  samplesMax: number,
): SeriesSource {
  if (pairs === undefined) return source;
  const { settings } = pairs;
  return {
    async *select(request) {
      const own = request.matchers.filter(
        ({ label, type, value }) => replicaLabelsOf(settings).includes(label) && type === "=" && value !== "",
      );
      const last = own.at(-1);
      if (last === undefined || !(await replicaTest(pairs, last.label))(last.value))
        return yield* source.select(request);
      const { mergeSeries } = await import("@mon/promql");
      // Series from before the change of labels still have the replica label. A response must not have the same labels twice.
      const earlier = await seriesByKey(source, request, samplesMax);
      const shard = request.matchers.some(({ label }) => label === shardLabel) ? "" : shardOf(last.value);
      const asSent = (stored: SeriesSamples): SeriesSamples => {
        const rest = shard === "" ? stored.labels : stored.labels.with(shardLabel, "");
        const series = {
          ...stored,
          labels: own.reduce((all, { label, value }) => all.with(label, value), rest),
        };
        const other = earlier.get(series.labels.key);
        earlier.delete(series.labels.key);
        return other === undefined ? series : mergeSeries([other, series]);
      };
      const matchers = request.matchers.map(
        (each): LabelMatcher => (own.includes(each) ? { ...each, value: "" } : each),
      );
      if (shard !== "") matchers.push({ label: shardLabel, type: "=", value: shard });
      for await (const batch of source.select({ ...request, matchers }))
        yield batch.filter(({ labels }) => isInGroup([...labels], settings)).map(asSent);
      yield [...earlier.values()];
    },
  };
}

async function seriesByKey(
  source: SeriesSource,
  request: SelectRequest,
  samplesMax: number,
): Promise<Map<string, SeriesSamples>> {
  const found = new Map<string, SeriesSamples>();
  let samples = 0;
  for await (const batch of source.select(request))
    for (const series of batch) {
      found.set(series.labels.key, series);
      samples += valueCountOf(series);
      if (samples > samplesMax)
        throw new Refusal(422, "the answer is too large: ask for a shorter range or fewer series");
    }
  return found;
}

/** An exporter may have a label such as `replica` too. Removing its values would join different series. */
async function replicaTest(pairs: KnownReplicas, label: string): Promise<(value: string) => boolean> {
  const names = isSendersOwn(label) ? undefined : await pairs.replicaNames();
  return (value) => names?.has(value) ?? true;
}

function isInGroup(labels: readonly LabelPair[], settings: ReplicaSettings): boolean {
  return (
    !needsGroupLabel(settings) ||
    labels.some(([name, value]) => value !== "" && settings.groupLabels.includes(name))
  );
}
