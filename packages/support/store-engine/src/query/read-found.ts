import { nextQueryTurn } from "@mon/base/node";
import { blockMs, type HostRuns, type SampleSelector, type SeriesRun, type TimeRange } from "@mon/store";
import { HeldMemory, isInSubset, selectByTime } from "@mon/store/internal";
import type { Segment } from "../segments/segment-list.ts";
import type { FoundHost } from "./findings.ts";
import { byHistogram } from "./histogram-order.ts";
import { batchMax, type WantedHost } from "./read-batches.ts";
import type { FoundSeries, Search } from "./search.ts";
import { SeriesReader } from "./series-reader.ts";

/** A result of a split host ends when it has this many samples. Each series counts as `perSeries` more. */
const resultSize = { samples: 131_072, perSeries: 64 } as const;
/** The approximate memory of the object of an extent, with its share of its series. */
const extentBytes = 250;
/** A series that may be split is decoded in ranges of about this length. Each range needs its own disk reads for each host. */
const rangeMsMax = 32 * 24 * blockMs;

interface Missing {
  readonly all: Set<string>;
  readonly upTo: (count: number) => readonly string[];
}

/**
 * Decodes what a search of `segments` has found, as a selector asks, and yields the results of small hosts together. Unreadable data is
 * named in `search.missing`.
 *
 * @param missingUpTo - returns the `missing` of a result, from the size that `search.missing` had when its host was decoded
 */
export function readFound(
  search: Search,
  segments: readonly Segment[],
  selector: SampleSelector,
  missingUpTo: Missing["upTo"] = () => [],
): AsyncGenerator<readonly HostRuns[]> {
  const missing = { all: search.missing, upTo: missingUpTo };
  const { range, openSeriesMax } = selector;
  const hosts = wantedHosts(search, selector);
  const ranges = openSeriesMax === undefined ? [range] : splitRange(range, segments);
  if (ranges.length === 1) return readHosts(hosts, missing, selector);
  return readByTime(hosts, ranges, missing, selector);
}

async function* readByTime(
  hosts: Iterable<WantedHost>,
  ranges: readonly TimeRange[],
  missing: Missing,
  selector: SampleSelector,
): AsyncGenerator<readonly HostRuns[]> {
  for (const { host, series } of hosts) {
    const results = selectByTime(
      { hostId: host.hostId, series: series() },
      selector.openSeriesMax!,
      async function* (some) {
        for (const range of ranges)
          for await (const read of readHosts([{ host, series: () => some.series }], missing, {
            ...selector,
            range,
          }))
            yield* read;
      },
    );
    for await (const result of results) yield [result];
    await nextQueryTurn(selector.signal);
  }
}

async function* readHosts(
  hosts: Iterable<WantedHost>,
  missing: Missing,
  { range, withFlags, splitsHosts, subset, memory, reduction, signal }: SampleSelector,
): AsyncGenerator<readonly HostRuns[]> {
  const reader = new SeriesReader(range, missing.all, signal, {
    memory,
    reduction: withFlags ? undefined : reduction,
  });
  let runs: SeriesRun[] = [];
  let size = 0;
  let conflicts = 0;
  const releaseOf = (yielded: readonly SeriesRun[]) => (): void => {
    if (runs === yielded) reader.reuseMemory();
  };
  for await (const parts of reader.readTogether(hosts)) {
    const results: HostRuns[] = [];
    for (let i = 0; i < parts.length; i++) {
      const part = parts[i]!;
      for (const { series, timestampsMs, values, flags, skipped, conflicts: own } of part.series) {
        if (skipped !== undefined) runs.push({ series, timestampsMs, values, skipped });
        else
          runs.push(withFlags ? { series, timestampsMs, values, flags } : { series, timestampsMs, values });
        size += resultSize.perSeries + values.length;
        if (withFlags) conflicts += own;
      }
      if (!part.isLast && !(splitsHosts && size >= resultSize.samples)) continue;
      // The memory of the reader can be reused only after the last part that it has decoded.
      const release = i === parts.length - 1 ? releaseOf(runs) : undefined;
      results.push({
        hostId: part.hostId,
        runs,
        missing: missing.upTo(part.missingCount),
        conflicts,
        release,
      });
      if (release !== undefined) break;
      runs = [];
      size = 0;
      conflicts = 0;
    }
    // The reader does not count the work for the series that a subset leaves out.
    if (subset !== undefined) await nextQueryTurn(signal);
    if (results.length > 0) yield results;
    if (results.at(-1)?.release !== undefined) [runs, size, conflicts] = [[], 0, 0];
  }
}

/** Splits a range at the starts of segments, so that times without data add no ranges. */
function splitRange({ startMs, endMs }: TimeRange, segments: readonly Segment[]): TimeRange[] {
  const startsMs = Float64Array.from(segments, ({ info }) => info.startHour * blockMs).sort();
  const ranges: TimeRange[] = [];
  let fromMs = startMs;
  for (const nextMs of startsMs) {
    if (nextMs > endMs || nextMs - Math.max(fromMs, startsMs[0]!) < rangeMsMax) continue;
    ranges.push({ startMs: fromMs, endMs: nextMs - 1 });
    fromMs = nextMs;
  }
  return [...ranges, { startMs: fromMs, endMs }];
}

function* wantedHosts(search: Search, { subset, memory }: SampleSelector): Generator<WantedHost> {
  const wantedOf = (host: FoundHost): FoundSeries[] =>
    search.seriesOf(host, subset && ((series) => isInSubset(subset, host.hostId, series)));
  using held = new HeldMemory(memory);
  for (const host of search.hosts()) {
    const series = (): readonly FoundSeries[] => inReadOrder(wantedOf(host));
    if (host.extentCount < batchMax.extents) {
      yield { host, extents: search.extentsOf(host), series };
      continue;
    }
    // The series of a host that needs several batches stay in memory until its last one.
    held.hold(extentBytes * host.extentCount);
    yield { host, series };
    held.release();
  }
}

function inReadOrder(series: readonly FoundSeries[]): readonly FoundSeries[] {
  return byHistogram(series) ?? byCoverage(series);
}

/**
 * Puts series that cover the same hours next to each other. Neighbours with equal timestamps share one array, and the PromQL engine
 * finds their windows only once.
 */
function byCoverage(series: readonly FoundSeries[]): readonly FoundSeries[] {
  if (series.length < 3) return series;
  const first = coverageOf(series[0]!);
  if (series.every((one) => coverageOf(one) === first)) return series;
  return [...Map.groupBy(series, coverageOf).values()].flat();
}

/** Returns a hash of the hours in which a series has pages. */
function coverageOf({ extents }: FoundSeries): number {
  let hash = 0;
  for (let i = 0; i < extents.length; i++) hash = (Math.imul(31, hash) + extents[i]!.hours) | 0;
  return hash;
}
