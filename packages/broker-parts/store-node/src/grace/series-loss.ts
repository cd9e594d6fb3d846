import { setImmediate as nextTurn } from "node:timers/promises";
import { type HostSeries, type Series, seriesKey } from "@mon/store";
import { baseRuleHostId, type SeriesUsage, withoutPartLabel } from "@mon/store/internal";
import { type RetentionPolicy, seriesRetentionOf } from "./policy.ts";
import { oldestBlocksOf, type Survey, type SurveyedStore } from "./survey.ts";

/** The end of a grace period. */
export interface Shortening {
  readonly ending: RetentionPolicy;
  readonly staying: readonly RetentionPolicy[];
  /** When it takes effect, in milliseconds since the Unix epoch. */
  readonly effectiveAtMs: number;
}

/** The series that lose samples, and the size of those samples. */
export interface SeriesLoss {
  readonly series: number;
  readonly bytes: number;
}

type StoredSeries = Pick<SeriesUsage, "series" | "bytes" | "firstMs" | "lastMs"> & {
  readonly hostId: string;
};

/** The sample is halved when its hosts have more series than this. */
const sampleSeriesMax = 50_000;
/** The series that are matched between two turns of the event loop. */
const seriesPerTurn = 5_000;
/** The time for listing the series, and again for measuring the sample. An operator's command waits for both. */
const stepMsMax = 3_000;

/**
 * Estimates what a shortening deletes, series by series. The catalogue shows which series it affects, and the indexes of a sample of
 * their hosts show how old and how large these are.
 *
 * @throws if the series cannot be listed in time
 */
export async function seriesLossOf(
  store: SurveyedStore,
  survey: Survey,
  { ending, staying, effectiveAtMs }: Shortening,
): Promise<SeriesLoss> {
  const [before, after] = [seriesRetentionOf([ending]), seriesRetentionOf(staying)];
  const isAffected = (hostId: string, series: Series): boolean =>
    after.of(hostId, series) < before.of(hostId, series);
  const { sample, affected, total } = await sampleHosts(store, isAffected);
  if (affected === 0) return { series: 0, bytes: 0 };
  const listed = sample.flatMap(({ hostId, series }) =>
    series.flatMap((one): StoredSeries | [] =>
      isAffected(hostId, one) ? { hostId, series: one, bytes: survey.bytes / total } : [],
    ),
  );
  // If the indexes take too long, all series count as equally large, and as old as their hosts.
  const measured = await measure(store, sample, survey.atMs).catch(() => listed);
  const oldestBlocks = oldestBlocksOf(survey.partitions);
  const losing = new Set<string>();
  let lostBytes = 0;
  for (const stored of measured) {
    const { hostId, series, bytes, lastMs = survey.atMs } = stored;
    const firstMs =
      stored.firstMs ?? oldestBlocks.get(hostId) ?? survey.partitions.at(-1)?.blockStartMs ?? lastMs;
    const fromMs = Math.max(firstMs, effectiveAtMs - before.of(hostId, series));
    const toMs = Math.min(lastMs + 1, effectiveAtMs - after.of(hostId, series));
    if (toMs <= fromMs) continue;
    losing.add(identityOf(hostId, series));
    lostBytes += (bytes * (toMs - fromMs)) / (lastMs + 1 - firstMs);
  }
  const scale = affected / listed.length;
  return { series: Math.round(scale * losing.size), bytes: Math.ceil(scale * lostBytes) };
}

/** Rules store the same series under a new host id every hour. */
function identityOf(hostId: string, series: Series): string {
  return `${baseRuleHostId(hostId) ?? hostId}/${seriesKey(withoutPartLabel(series))}`;
}

/** Counts all series and the affected ones, and picks evenly spaced hosts among those that have affected series. */
async function sampleHosts(
  store: SurveyedStore,
  isAffected: (hostId: string, series: Series) => boolean,
): Promise<{ sample: HostSeries[]; affected: number; total: number }> {
  const found = { sample: [] as HostSeries[], affected: 0, total: 0 };
  let [hosts, stride, sampled] = [0, 1, 0];
  for await (const host of store.series({ signal: AbortSignal.timeout(stepMsMax) })) {
    const affected = host.series.filter((one) => isAffected(host.hostId, one)).length;
    found.affected += affected;
    found.total += host.series.length;
    if (found.total % seriesPerTurn < host.series.length) await nextTurn();
    if (affected === 0 || hosts++ % stride !== 0) continue;
    sampled += host.series.length;
    if (found.sample.push(host) === 1 || sampled <= sampleSeriesMax) continue;
    stride *= 2;
    found.sample = found.sample.filter((_, index) => index % 2 === 0);
    sampled = found.sample.reduce((sum, { series }) => sum + series.length, 0);
  }
  return found;
}

async function measure(
  store: SurveyedStore,
  hosts: readonly HostSeries[],
  atMs: number,
): Promise<StoredSeries[]> {
  const selector = {
    hostIds: hosts.map(({ hostId }) => hostId),
    atMs,
    signal: AbortSignal.timeout(stepMsMax),
  };
  const measured: StoredSeries[] = [];
  for await (const { hostId, series } of store.usage(selector))
    for (const one of series) measured.push({ hostId, ...one });
  return measured;
}
