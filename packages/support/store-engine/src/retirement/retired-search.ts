/** Finds retired series in the segments, which are the only place that has their labels and last values. */
import { nextQueryTurn } from "@mon/base/node";
import { blockMs, compileMatchers, type Matcher, type Series, seriesKey, type TimeRange } from "@mon/store";
import {
  allTime,
  type Catalogue,
  hasInstance,
  type LatestSample,
  lastSampleOf,
  matcherLimits,
} from "@mon/store/internal";
import { literalsOf } from "../query/part-filter.ts";
import type { WantedHost } from "../query/read-batches.ts";
import { type FoundSeries, Search } from "../query/search.ts";
import { SeriesReader } from "../query/series-reader.ts";
import type { Segment, SegmentList } from "../segments/segment-list.ts";
import { seriesOf } from "../segments/series-parts.ts";
import { hoursIn } from "../segments/visibility.ts";

export interface RetiredSearchDeps {
  readonly catalogue: Catalogue;
  readonly segments: Pick<SegmentList, "pin">;
  /** Returns the cutoff of the last trim. Segments hide whole blocks only, so they still have series that it has removed. */
  readonly trimmedMs: () => number;
  /** Called with a message about data that cannot be read. */
  readonly noteUnreadable: (reason: string) => void;
}

export interface RetiredSelector {
  readonly hostIds: Iterable<string>;
  readonly matchers?: readonly Matcher[] | undefined;
  /** Leaves out the series whose last value is older. */
  readonly sinceMs?: number | undefined;
  /** Whether the matchers are known to select few series, which then fit into one search. */
  readonly isNarrow?: boolean;
  readonly signal?: AbortSignal | undefined;
}

/** A series of the segments that may have retired. It may also be live, or have only samples that are deleted or trimmed. */
interface Candidate {
  /** It has the smallest kind of its samples. */
  readonly series: Series;
  readonly found: FoundSeries;
}

/** A search holds about a kilobyte for each series. The metrics are divided among searches of about this many series. */
const seriesPerSearch = 32_768;
/** The series that a consumer gets between two turns of the event loop. */
const seriesPerTurn = 2_048;

/**
 * Yields the candidates of the hosts that have retired series, in batches of one host each and in no given order. A batch can be read
 * until the next one is requested.
 */
export async function* searchRetired(
  deps: RetiredSearchDeps,
  selector: RetiredSelector,
): AsyncGenerator<Candidates> {
  const { catalogue } = deps;
  const { matchers = [], sinceMs = allTime.startMs, signal } = selector;
  const startMs = Math.max(sinceMs, deps.trimmedMs());
  const ranges = new Map<string, TimeRange>();
  let endMs = allTime.startMs;
  let expected = 0;
  for (const hostId of selector.hostIds) {
    const retired = catalogue.retired.get(hostId);
    if (retired === undefined || retired.untilMs < startMs) continue;
    ranges.set(hostId, { startMs, endMs: retired.untilMs });
    endMs = Math.max(endMs, retired.untilMs);
    expected += retired.count + (catalogue.host(hostId)?.series.size ?? 0);
  }
  if (ranges.size === 0) return;
  const range = { startMs: sinceMs, endMs };
  using pinned = deps.segments.pin(range);
  const searches = selector.isNarrow ? 1 : Math.ceil(expected / seriesPerSearch);
  for (const part of await divideByName(pinned.segments, matchers, searches)) {
    const search = new Search({
      hostIds: [...ranges.keys()],
      matchers: part,
      range,
      ...(signal && { signal }),
    });
    await search.addSegments(pinned.segments);
    for (const host of search.hosts()) {
      const all = search.seriesOf(host);
      for (let begin = 0; begin < all.length; begin += seriesPerTurn) {
        const some = all.slice(begin, begin + seriesPerTurn);
        yield new Candidates(host, some, ranges.get(host.hostId)!, search.missing, signal);
        await nextQueryTurn(signal);
        signal?.throwIfAborted();
      }
    }
    for (const reason of search.missing) deps.noteUnreadable(reason);
  }
}

/** The most names in one matcher, which keeps it below the limit on its length. */
const namesMax = 1_024;

/** Returns sets of matchers that select different metrics, and together the same series as `matchers`. */
async function divideByName(
  segments: readonly Segment[],
  matchers: readonly Matcher[],
  parts: number,
): Promise<(readonly Matcher[])[]> {
  if (parts <= 1) return [matchers];
  const onName = compileMatchers(matchers).onSeries.filter(({ label }) => label === "__name__");
  const listed = literalsOf(onName);
  if (listed?.size === 1 || matchers.length >= matcherLimits.matchers) return [matchers];
  const names = new Set(listed);
  for (const segment of listed === undefined ? segments : [])
    for (const name of (await segment.readableDirectory())?.groupsOfName.keys() ?? []) names.add(name);
  const wanted = [...names].filter((name) => onName.every((condition) => condition.test(name)));
  const count = Math.max(parts, Math.ceil(wanted.length / namesMax));
  // Metrics with many series have similar names, so neighbours go to different parts.
  const groups = Map.groupBy(wanted, (_, index) => index % count);
  const others = matchers.filter(({ label }) => label !== "__name__");
  return Array.from(groups.values(), (group) => [anyOf("__name__", group), ...others]);
}

/** Returns a matcher for a list of values. */
export function anyOf(label: string, values: Iterable<string>): Matcher {
  const escaped = Array.from(values, (value) => value.replace(/[\\.+*?()|[\]{}^$]/g, "\\$&"));
  return { label, type: "=~", value: escaped.join("|") };
}

/** Some series with a label `instance` that the segments have of one host. */
class Candidates {
  readonly hostId: string;
  readonly all: readonly Candidate[];
  readonly #host: WantedHost["host"];
  /** The range in which a retired series has its last value. */
  readonly #range: TimeRange;
  readonly #missing: Set<string>;
  readonly #signal: AbortSignal | undefined;

  constructor(
    host: WantedHost["host"],
    found: readonly FoundSeries[],
    range: TimeRange,
    missing: Set<string>,
    signal: AbortSignal | undefined,
  ) {
    this.hostId = host.hostId;
    this.all = found
      .map((one) => ({ series: seriesOf(one.shape, one.target, one.kind), found: one }))
      .filter(({ series }) => hasInstance(series));
    this.#host = host;
    this.#range = range;
    this.#missing = missing;
    this.#signal = signal;
  }

  /**
   * Returns the series of those candidates that have a sample in the range, each with a lower bound on its last timestamp. It reads
   * samples only where the index cannot tell.
   */
  async confirm(candidates: readonly Candidate[]): Promise<{ series: Series; lastMsMin: number }[]> {
    const confirmed: { series: Series; lastMsMin: number }[] = [];
    const doubtful: Candidate[] = [];
    for (const candidate of candidates) {
      const { series, found } = candidate;
      const lastMsMin = lastBlockStartOf(found, this.#range);
      const isPartlyHidden = found.extents.some(
        ({ deleted, place }) => deleted !== undefined || place.segment.removed.has(this.hostId),
      );
      if (lastMsMin >= this.#range.startMs && !isPartlyHidden) confirmed.push({ series, lastMsMin });
      else doubtful.push(candidate);
    }
    for (const { name, labels, kind, timestampMs } of await this.lastValues(doubtful))
      confirmed.push({ series: { name, labels, kind }, lastMsMin: timestampMs });
    return confirmed;
  }

  /** Reads the last value of each candidate that has a sample in the range, usually from one block. */
  async lastValues(candidates: readonly Candidate[]): Promise<LatestSample[]> {
    const lastValues: LatestSample[] = [];
    let left = candidates.map((candidate) => ({ ...candidate, endMs: this.#range.endMs }));
    while (left.length > 0) {
      const byBlock = Map.groupBy(left, ({ found, endMs }) =>
        lastBlockStartOf(found, { ...this.#range, endMs }),
      );
      left = [];
      for (const [blockStartMs, group] of byBlock) {
        if (blockStartMs === Number.NEGATIVE_INFINITY) continue;
        const unread = new Map(group.map((one) => [seriesKey(one.series), one]));
        for await (const sample of this.#lastIn(blockStartMs, group)) {
          const key = seriesKey(sample);
          lastValues.push({ ...sample, kind: unread.get(key)!.series.kind });
          unread.delete(key);
        }
        if (blockStartMs > this.#range.startMs)
          for (const one of unread.values()) left.push({ ...one, endMs: blockStartMs - 1 });
      }
    }
    return lastValues;
  }

  async *#lastIn(blockStartMs: number, candidates: readonly Candidate[]): AsyncGenerator<LatestSample> {
    const startMs = Math.max(this.#range.startMs, blockStartMs);
    const endMs = Math.min(this.#range.endMs, blockStartMs + blockMs - 1);
    const reader = new SeriesReader({ startMs, endMs }, this.#missing, this.#signal);
    const wanted = { host: this.#host, series: () => candidates.map(({ found }) => found) };
    for await (const part of reader.read([wanted])) {
      for (const { series, timestampsMs, values, flags } of part.series) {
        const last = { timestampsMs: timestampsMs.subarray(-1), values: values.subarray(-1) };
        yield lastSampleOf({ series, ...last, flags: flags?.subarray(-1) ?? noFlags });
      }
    }
  }
}

const noFlags = new Uint32Array(1);

/** Returns the start of the last block in which a series may have samples of a range, or −∞ if there is none. */
function lastBlockStartOf({ extents }: FoundSeries, range: TimeRange): number {
  let lastMs = Number.NEGATIVE_INFINITY;
  for (const { hours, place } of extents) {
    const inRange = hours & place.hours & hoursIn(place.host, range);
    if (inRange !== 0)
      lastMs = Math.max(lastMs, place.host.firstBlockMs + (31 - Math.clz32(inRange)) * blockMs);
  }
  return lastMs;
}
