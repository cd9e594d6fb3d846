/** Remote write stores a replica's series without the replica label. Imports and reads that have this label must reach the same series. */
import type { LabelMatcher, SelectRequest, SeriesSamples, SeriesSource } from "@mon/promql";
import { valueCountOf } from "@mon/promql/internal-parts";
import type { LabelPair } from "../formats/series-samples.ts";
import { Refusal } from "../refusal.ts";
import type { HaPairs } from "./replica-filter.ts";
import { isSendersOwn } from "./replica-labels.ts";

/** What imports and reads need to know about HA pairs. */
export interface KnownReplicas extends Pick<HaPairs, "settings"> {
  /** Returns the names of the replicas that have written to any broker. */
  replicaNames(): Promise<ReadonlySet<string>>;
}

/** Returns a function that removes the replica label wherever remote write would. */
export async function replicaLabelRemover(
  pairs: KnownReplicas | undefined,
): Promise<(labels: readonly LabelPair[]) => readonly LabelPair[]> {
  const { replicaLabel, groupLabels = [] } = pairs?.settings ?? {};
  if (pairs === undefined || replicaLabel === undefined) return (labels) => labels;
  const isReplica = await replicaTest(pairs, replicaLabel);
  return (labels) =>
    isInGroup(labels, groupLabels)
      ? labels.filter(([name, value]) => name !== replicaLabel || !isReplica(value))
      : labels;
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
  const { replicaLabel, groupLabels } = pairs.settings;
  return {
    async *select(request) {
      const own = request.matchers.find(
        ({ label, type, value }) => label === replicaLabel && type === "=" && value !== "",
      );
      if (own === undefined || !(await replicaTest(pairs, own.label))(own.value))
        return yield* source.select(request);
      const { mergeSeries } = await import("@mon/promql");
      // Series from before the configuration still have the label. A response must not have the same labels twice.
      const earlier = await seriesByKey(source, request, samplesMax);
      const asSent = (stored: SeriesSamples): SeriesSamples => {
        const series = { ...stored, labels: stored.labels.with(own.label, own.value) };
        const other = earlier.get(series.labels.key);
        earlier.delete(series.labels.key);
        return other === undefined ? series : mergeSeries([other, series]);
      };
      const matchers = request.matchers.map(
        (each): LabelMatcher => (each === own ? { ...own, value: "" } : each),
      );
      for await (const batch of source.select({ ...request, matchers }))
        yield batch.filter(({ labels }) => isInGroup([...labels], groupLabels)).map(asSent);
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

function isInGroup(labels: readonly LabelPair[], groupLabels: readonly string[]): boolean {
  return (
    groupLabels.length === 0 || labels.some(([name, value]) => value !== "" && groupLabels.includes(name))
  );
}
