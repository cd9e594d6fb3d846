import { nextQueryTurn } from "@mon/base/node";
import {
  blockMs,
  type ColumnSlice,
  type HostRuns,
  type HostSeries,
  Kind,
  type MetricEntry,
  type ReadRequest,
  type SampleSelector,
  type SeriesSelector,
  type TimeRange,
} from "@mon/store";
import type { Catalogue, ChecksumRequest } from "@mon/store/internal";
import {
  allTime,
  countHost,
  countLabels,
  HeldMemory,
  type HostUsage,
  type InTurns,
  inTurns,
  isUnlistedHost,
  type LabelCounts,
  listTargetsInMemory,
  listValuesInMemory,
  type MemoryAccount,
  type SeriesTarget,
  type SnapshotRequest,
  StepBudget,
  type StoreSnapshot,
  type UsageSelector,
} from "@mon/store/internal";
import { periodChecksums } from "./checksums/period-checksums.ts";
import type { ChunkFilter } from "./chunks/chunk-filter.ts";
import { type ChunkSelectDeps, selectWithChunks, targetsInChunks } from "./chunks/chunk-select.ts";
import { type ReadDeps, readColumns } from "./chunks/slice-reader.ts";
import type { Loss } from "./database/damage.ts";
import type { Database } from "./database/database.ts";
import type { Journal } from "./journal/journal.ts";
import { PartFilter } from "./query/part-filter.ts";
import {
  listLabelNames,
  listLabelValues,
  listSeries,
  listTargets,
  type SelectDeps,
  selectTogether,
} from "./query/select.ts";
import { listUsage } from "./query/usage.ts";
import { metricsWithRetired, type RetiredReadDeps, seriesWithRetired } from "./retirement/retired-reads.ts";
import type { Segment, SegmentList } from "./segments/segment-list.ts";
import { partOf } from "./segments/series-parts.ts";
import { takeSnapshot } from "./snapshot/take-snapshot.ts";

const emptyHead: SelectDeps["head"] = { pin: () => ({ parts: [], [Symbol.dispose]() {} }) };

/** What reads use of an open directory. */
interface ReadContents extends Omit<SelectDeps, "head" | "losses"> {
  readonly losses: { readonly open: SelectDeps["losses"] };
  readonly database: Database;
  readonly segments: SegmentList;
  readonly journal: Journal;
  readonly catalogue: Catalogue;
  readonly retired: RetiredReadDeps;
  readonly retirer: { readonly untilMs: number };
  readonly merger: {
    readonly hasChunks: boolean;
    areChunksQueried: boolean;
    readonly chunkFilter: ChunkFilter;
    addChecksums(segment: Segment): void;
  };
}

/**
 * Chooses how a read is answered. The indexes of the segments and the head find series directly. No index covers the chunks in
 * LevelDB, so the catalogue lists the series of the hosts that may have some.
 */
export class Reads {
  readonly #contents: ReadContents;
  readonly #deps: ReadDeps;

  /** @param outage - why the contents may lack samples of any time. Reads then say so, and skip the segments that cannot be reached. */
  constructor(contents: ReadContents, maxSliceSamples: number, outage?: string) {
    this.#contents = contents;
    this.#deps = {
      database: contents.database,
      head: contents.journal.head,
      segments: outage === undefined ? contents.segments : reachableOf(contents.segments),
      losses: outage === undefined ? contents.losses.open : [...contents.losses.open, lossOfOutage(outage)],
      maxSliceSamples,
      noteUnreadable: (reason) => contents.noteUnreadable(reason),
    };
  }

  /** Whether LevelDB may have chunks of a selector's hosts in its range. Otherwise the segments and the head have all its samples. */
  mayHaveChunks(selector: SeriesSelector): boolean {
    return this.#chunkHostIds(selector)?.length !== 0;
  }

  series(selector: SeriesSelector): AsyncIterable<HostSeries> {
    const { range } = selector;
    const { retired, evicted } = this.#contents.catalogue;
    const prefersIndex = selector.skipsEmpty && retired.size + evicted.size > 0 && !namesFewHosts(selector);
    if (range === undefined && prefersIndex) return this.#storedSeries(selector, true);
    const hostIds = this.#chunkHostIds(selector);
    if (range === undefined || hostIds === undefined) return this.#catalogueSeries(selector);
    const indexed = listSeries(this.#searchDeps(selector), { ...selector, range });
    return hostIds.length === 0
      ? indexed
      : replaceHosts(indexed, this.#catalogueSeries({ ...selector, hostIds }));
  }

  async targets(selector: SeriesSelector): Promise<readonly SeriesTarget[] | undefined> {
    const { range } = selector;
    if (range === undefined || selector.isForLatest) {
      const listed = await this.#fromMemory(selector, (hold) =>
        listTargetsInMemory(this.#contents.catalogue, selector, hold),
      );
      if (listed !== undefined) return listed;
    }
    if (range === undefined) {
      const keyOf = ({ hostId, labels }: SeriesTarget): string => partOf(hostId, labels).key;
      return await this.#fromIndex(selector, keyOf, (within) =>
        this.targets({ ...selector, isApproximate: false, isForLatest: false, range: within }),
      );
    }
    const deps = this.#chunkDeps(selector);
    if (deps.chunkHostIds === undefined) return undefined;
    const indexed = await listTargets(this.#searchDeps(selector), { ...selector, range });
    if (indexed === undefined || deps.chunkHostIds.length === 0) return indexed;
    const replaced = new Set(deps.chunkHostIds);
    return (await targetsInChunks(deps, selector))?.concat(
      indexed.filter(({ hostId }) => !replaced.has(hostId)),
    );
  }

  async labelValues(label: string, selector: SeriesSelector): Promise<readonly string[] | undefined> {
    const { catalogue } = this.#contents;
    const { range } = selector;
    if (this.mayHaveChunks(selector)) return undefined;
    const valuesIn = (within: TimeRange): Promise<string[] | undefined> =>
      listLabelValues(this.#searchDeps(selector), label, { ...selector, range: within });
    if (range !== undefined) return await valuesIn(range);
    const listed = await this.#fromMemory(selector, (hold) =>
      listValuesInMemory(catalogue, label, selector, hold),
    );
    return listed ?? (await this.#fromIndex(selector, (value) => value, valuesIn));
  }

  async metrics(selector: SeriesSelector): Promise<readonly MetricEntry[]> {
    const { catalogue, retired } = this.#contents;
    const { range, matchers = [] } = selector;
    // Without a range or conditions on labels, the catalogue knows the label names of evicted hosts.
    const readsBack = range !== undefined || matchers.some(({ label }) => label !== "__name__");
    const isCostly = readsBack && catalogue.series - catalogue.seriesInMemory > readBackSeriesMax;
    if (selector.isForLabelNames && isCostly && !namesFewHosts(selector) && !this.mayHaveChunks(selector)) {
      const namesIn = async (within: TimeRange): Promise<string[] | undefined> => {
        const names = await listLabelNames(this.#searchDeps(selector), { ...selector, range: within });
        return names && [...names];
      };
      const names = await (range === undefined
        ? this.#fromIndex(selector, (name) => name, namesIn)
        : namesIn(range));
      const labelNames = names?.filter((name) => name !== "").sort();
      if (labelNames !== undefined)
        return names!.length === 0 ? [] : [{ name: "", kind: Kind.gauge, series: 0, labelNames }];
    }
    return await metricsWithRetired(retired, selector);
  }

  /** Counts the hosts that are wholly in memory from the catalogue's index, and the others from the segments and the head. */
  async labelCounts(
    signal: AbortSignal | undefined,
    memory: MemoryAccount | undefined,
  ): Promise<LabelCounts> {
    const { catalogue } = this.#contents;
    const breathe = (): Promise<void> => nextQueryTurn(signal);
    const { tally, otherHostIds } = await countLabels(catalogue, undefined, breathe, { signal, memory });
    const others = new Set(otherHostIds);
    const hostIds = otherHostIds.filter(
      (hostId) => !isUnlistedHost(hostId) && (catalogue.retired.has(hostId) || catalogue.evicted.has(hostId)),
    );
    if (hostIds.length === 0) return { tally, otherHostIds };
    const hosts = this.#storedSeries({ hostIds, memory, ...(signal && { signal }) }, false);
    const budget = new StepBudget();
    for await (const host of hosts)
      if (await inTurns(countHost(tally, host, budget), breathe)) others.delete(host.hostId);
    return { tally, otherHostIds: [...others] };
  }

  /** Lists the series that have samples from the indexes or, if that takes too much memory, from the catalogue in pages. */
  async *#storedSeries(selector: SeriesSelector, isSorted: boolean): AsyncGenerator<HostSeries> {
    const { catalogue, retired } = this.#contents;
    if (this.mayHaveChunks(selector) || catalogue.series > searchedSeriesMax)
      return yield* this.#catalogueSeries(selector);
    const range = { ...allTime, startMs: Math.max(retired.trimmedMs(), allTime.startMs) };
    let isRefused = false;
    const account = selector.memory;
    const memory = account && {
      hold(bytes: number): void {
        isRefused = true;
        account.hold(bytes);
        isRefused = false;
      },
      release: (bytes: number) => account.release(bytes),
    };
    let hasYielded = false;
    try {
      for await (const host of listSeries(
        this.#deps,
        { ...selector, range, memory },
        { isExact: true, isSorted },
      )) {
        hasYielded = true;
        yield host;
      }
    } catch (error) {
      if (hasYielded || !isRefused) throw error;
      yield* this.#catalogueSeries(selector);
    }
  }

  /** Makes a list from the catalogue's index, if the catalogue has all selected series in memory. */
  async #fromMemory<T>(
    selector: SeriesSelector,
    list: (hold: (bytes: number) => void) => InTurns<T | undefined>,
  ): Promise<T | undefined> {
    const { catalogue } = this.#contents;
    const { range = allTime, signal } = selector;
    const hasAll = (): boolean =>
      catalogue.evicted.within(range).length === 0 &&
      [...catalogue.retired.values()].every(({ untilMs }) => untilMs < range.startMs);
    if (namesFewHosts(selector) || !hasAll()) return undefined;
    using held = new HeldMemory(selector.memory);
    const listed = await inTurns(list(held.hold), async () => {
      await nextQueryTurn(signal);
      signal?.throwIfAborted();
    });
    return hasAll() ? listed : undefined;
  }

  /** Makes a list without a range from the indexes. Listing evicted hosts and retired series takes far longer. */
  async #fromIndex<T>(
    selector: SeriesSelector,
    keyOf: (item: T) => string,
    listIn: (range: TimeRange) => Promise<readonly T[] | undefined>,
  ): Promise<readonly T[] | undefined> {
    const { catalogue, retired } = this.#contents;
    if (catalogue.retired.size === 0 && (catalogue.evicted.size === 0 || namesFewHosts(selector)))
      return undefined;
    // The index cannot tell whether a trim has removed an item that ends in the block of its cutoff.
    const startMs = Math.max(retired.trimmedMs(), allTime.startMs);
    const doubtful = await listIn({ startMs, endMs: startMs + blockMs - 1 });
    const certain = doubtful && (await listIn({ ...allTime, startMs: startMs + blockMs }));
    if (certain === undefined || doubtful!.length === 0) return certain;
    const keys = new Set(doubtful!.map(keyOf));
    for (const item of certain) keys.delete(keyOf(item));
    return keys.size === 0 ? certain : undefined;
  }

  columns(request: ReadRequest): AsyncIterable<ColumnSlice> {
    return readColumns(this.#deps, request);
  }

  /** Yields the results of small hosts together. */
  select(selector: SampleSelector): AsyncIterable<readonly HostRuns[]> {
    if (!this.mayHaveChunks(selector)) return selectTogether(this.#searchDeps(selector), selector);
    this.#contents.merger.areChunksQueried = true;
    return singly(selectWithChunks(this.#chunkDeps(selector), selector));
  }

  /** Only the main thread uses LevelDB, so there is no snapshot while it may have chunks of the selected samples. */
  async snapshot(request: SnapshotRequest): Promise<StoreSnapshot | undefined> {
    const { selectors, range, hostIds } = request;
    if (selectors.some((matchers) => this.mayHaveChunks({ matchers, range, ...(hostIds && { hostIds }) })))
      return undefined;
    return await takeSnapshot({ ...this.#deps, segments: this.#contents.segments }, request);
  }

  checksums(request: ChecksumRequest): Promise<BigUint64Array> {
    const { journal, segments, merger } = this.#contents;
    return periodChecksums(
      {
        head: journal.head,
        segments,
        chunkHostIds: (selector) => this.#chunkHostIds(selector),
        onOutdated: (segment) => merger.addChecksums(segment),
      },
      request,
    );
  }

  usage(selector: UsageSelector): AsyncIterable<HostUsage> {
    return listUsage(this.#deps, selector);
  }

  #chunkHostIds(selector: SeriesSelector): readonly string[] | undefined {
    const { hasChunks, chunkFilter } = this.#contents.merger;
    return hasChunks ? chunkFilter.hostsOf(selector) : [];
  }

  #chunkDeps(selector: SeriesSelector): ChunkSelectDeps {
    const chunkHostIds = this.#chunkHostIds(selector);
    return { ...this.#deps, chunkHostIds, listSeries: (listed) => this.#catalogueSeries(listed) };
  }

  #catalogueSeries(selector: SeriesSelector): AsyncGenerator<HostSeries> {
    return seriesWithRetired(this.#contents.retired, selector);
  }

  /** A search indexes all series of the head. Rules often ask for a metric that no host has, and that needs no index. */
  #searchDeps({ matchers = [], skipsUnreachable }: SeriesSelector): SelectDeps {
    const { retirer, journal, segments } = this.#contents;
    // The head may have late samples of retired series, whose metric the catalogue lacks.
    const isAbsent =
      retirer.untilMs < journal.head.minMs &&
      matchers.some(
        ({ label, type, value }) =>
          label === "__name__" && type === "=" && !this.#contents.catalogue.hasMetric(value),
      );
    return {
      ...this.#deps,
      ...(isAbsent && { head: emptyHead }),
      ...(skipsUnreachable && { segments: reachableOf(segments) }),
    };
  }
}

function lossOfOutage(what: string): Loss {
  return { of: "journal", firstSequence: 0, lastSequence: 0, fromWallMs: 0, toWallMs: 0, ...allTime, what };
}

function reachableOf(list: SegmentList): SelectDeps["segments"] {
  return {
    pin(range) {
      const pinned = list.pin(range);
      const segments = pinned.segments.filter(({ info }) => list.blobs.isReachable?.(info.name) ?? true);
      return { ...pinned, segments };
    },
  };
}

/** One search holds about 200 bytes for each series of pods. More are listed in pages, which takes several times as long. */
const searchedSeriesMax = 2_000_000;
/** Up to this many series that are not in memory are listed to find their label names. */
const readBackSeriesMax = 8_192;
/** Listing the series of up to this many hosts costs less than a pass over the series of all. */
const fewHostsMax = 256;

function namesFewHosts(selector: SeriesSelector): boolean {
  return (new PartFilter(selector).hostIds?.size ?? Number.POSITIVE_INFINITY) <= fewHostsMax;
}

async function* singly<T>(items: AsyncIterable<T>): AsyncGenerator<readonly T[]> {
  for await (const item of items) yield [item];
}

/** Merges two lists that are in order of host id. A host that is in both is taken from `replacements`. */
async function* replaceHosts(
  hosts: AsyncGenerator<HostSeries>,
  replacements: AsyncIterable<HostSeries>,
): AsyncGenerator<HostSeries> {
  try {
    let next = await hosts.next();
    for await (const host of replacements) {
      for (; !next.done && next.value.hostId <= host.hostId; next = await hosts.next())
        if (next.value.hostId !== host.hostId) yield next.value;
      yield host;
    }
    for (; !next.done; next = await hosts.next()) yield next.value;
  } finally {
    await hosts.return(undefined);
  }
}
