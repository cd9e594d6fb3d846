import { decodeSamples, seriesKey, type TimeRange } from "@mon/store";
import type { HostUsage, UsageSelector } from "@mon/store/internal";
import { emptyUsage, isWithin, RecentTimestamps, usagePeriods } from "@mon/store/internal";
import type { PlainContext } from "./context.ts";
import { readLastValues, selectSeries } from "./plain-hosts.ts";
import { readIndex, readReports } from "./plain-reader.ts";
import { sampleToJson } from "./sample-json.ts";

/** The minimum sample of a day: its newest 8 keys, extended to cover at least two minutes. */
const probeMin = { keys: 8, ms: 120_000 } as const;
/** Entries of the index that are fetched in one command. */
const keysPerPage = 5_000;
const dayMs = 86_400_000;
/** The approximate memory of a data key with its expiry and its index entry, without the JSON. */
const reportOverheadBytes = 400;

/** The newest reports of a period. */
interface Probe {
  /** For each series key, the timestamps at which it has a sample. */
  readonly found: ReadonlyMap<string, readonly number[]>;
  /** The number of keys in the period for each key that was read. It scales the sample to the whole period. */
  readonly weight: number;
}

const noProbe: Probe = { found: new Map(), weight: 0 };

/**
 * Implements `UsageReader.usage`. The plain layout indexes each host's timestamps, but not the series at each timestamp. Usage is
 * therefore extrapolated from a few reports of today, of yesterday and of the host's first day.
 */
export async function* listUsage(context: PlainContext, selector: UsageSelector): AsyncGenerator<HostUsage> {
  const { all, today, yesterday, recent } = usagePeriods(selector.atMs);
  for await (const { hostId, series } of selectSeries(context, selector)) {
    selector.signal?.throwIfAborted();
    const lastValues = await readLastValues(context, hostId);
    const lastMs = lastValues.reduce((newest, { timestampMs }) => Math.max(newest, timestampMs), all.startMs);
    const probes = await Promise.all([
      probe(context, hostId, today),
      probe(context, hostId, yesterday),
      probeFirstDay(context, hostId, {
        startMs: all.startMs,
        endMs: Math.min(lastMs, yesterday.startMs - 1),
      }),
    ]);
    const selected = new Map(series.map((one) => [seriesKey(one), one]));
    const times = new RecentTimestamps(recent);
    const rows = lastValues.flatMap((last) => {
      const key = seriesKey(last);
      const one = selected.get(key);
      if (one === undefined) return [];
      const samples = probes.reduce(
        (sum, { found, weight }) => sum + (found.get(key)?.length ?? 0) * weight,
        0,
      );
      const sampleBytes = JSON.stringify(sampleToJson(last)).length;
      return {
        ...emptyUsage(one),
        bytes: Math.max(1, samples) * sampleBytes,
        sampleBytes: sampleBytes + reportOverheadBytes / Math.max(1, probes[0].found.size),
        recentSamples: times.add(probes[0].found.get(key) ?? []),
        hasToday: isWithin(last.timestampMs, today),
        hasYesterday: isWithin(last.timestampMs, yesterday) || probes[1].found.has(key),
      };
    });
    const recentMs = times.coveredMs;
    // Samples never shrink, so a day at the recent rate shows how fast a series grows.
    const withGrowth = rows.map(({ sampleBytes, ...row }) =>
      row.recentSamples === 0
        ? row
        : { ...row, packedBytes: (sampleBytes * row.recentSamples * dayMs) / recentMs, packedMs: dayMs },
    );
    yield { hostId, series: withGrowth, recentMs, missing: [] };
  }
}

async function probeFirstDay(context: PlainContext, hostId: string, range: TimeRange): Promise<Probe> {
  const [startMs] = await readIndex(context, hostId, range, 1);
  if (startMs === undefined) return noProbe;
  const { found, weight } = await probe(context, hostId, {
    startMs,
    endMs: Math.min(range.endMs, startMs + dayMs),
  });
  return { found, weight: weight * Math.max(1, (range.endMs - startMs) / dayMs) };
}

async function probe(context: PlainContext, hostId: string, { startMs, endMs }: TimeRange): Promise<Probe> {
  let count = 0;
  let newest: number[] = [];
  for (let isFull = true; isFull; ) {
    const fromMs = count === 0 ? startMs : newest.at(-1)! + 1;
    const page = await readIndex(context, hostId, { startMs: fromMs, endMs }, keysPerPage);
    count += page.length;
    newest = [...newest, ...page].slice(-probeMin.keys);
    isFull = page.length === keysPerPage;
  }
  const lastMs = newest.at(-1);
  if (lastMs === undefined) return noProbe;
  const range = { startMs: Math.max(startMs, Math.min(newest[0]!, lastMs - probeMin.ms)), endMs: lastMs };
  const found = new Map<string, number[]>();
  let keys = 0;
  for await (const { timestampMs, reports } of readReports(context, { hostId, ...range })) {
    keys++;
    for (const key of new Set(reports.flatMap((bytes) => decodeSamples(bytes).map(seriesKey)))) {
      const timestampsMs = found.get(key) ?? [];
      found.set(key, timestampsMs);
      timestampsMs.push(timestampMs);
    }
  }
  return { found, weight: count / Math.max(keys, 1) };
}
