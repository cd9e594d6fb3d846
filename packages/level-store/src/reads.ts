import {
  blockMs,
  type ColumnSlice,
  type HostRuns,
  type HostSeries,
  type ReadRequest,
  type SampleSelector,
  type SeriesSelector,
  type TimeRange,
} from "@mon/store";
import type { Catalogue, ChecksumRequest } from "@mon/store/internal";
import {
  allTime,
  type HostUsage,
  type SeriesTarget,
  type SnapshotRequest,
  type StoreSnapshot,
  type UsageSelector,
} from "@mon/store/internal";
import { periodChecksums } from "./checksums/period-checksums.ts";
import type { ChunkFilter } from "./chunks/chunk-filter.ts";
import { type ChunkSelectDeps, selectWithChunks, targetsInChunks } from "./chunks/chunk-select.ts";
import { type ReadDeps, readColumns } from "./chunks/slice-reader.ts";
import type { Database } from "./database/database.ts";
import type { Journal } from "./journal/journal.ts";
import { listLabelValues, listSeries, listTargets, type SelectDeps, selectSeries } from "./query/select.ts";
import { listUsage } from "./query/usage.ts";
import { type RetiredReadDeps, seriesWithRetired } from "./retirement/retired-reads.ts";
import type { Segment, SegmentList } from "./segments/segment-list.ts";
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

  constructor(contents: ReadContents, maxSliceSamples: number) {
    this.#contents = contents;
    this.#deps = {
      database: contents.database,
      head: contents.journal.head,
      segments: contents.segments,
      losses: contents.losses.open,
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
    const hostIds = this.#chunkHostIds(selector);
    if (range === undefined || hostIds === undefined) return this.#catalogueSeries(selector);
    const indexed = listSeries(this.#searchDeps(selector), { ...selector, range });
    return hostIds.length === 0
      ? indexed
      : replaceHosts(indexed, this.#catalogueSeries({ ...selector, hostIds }));
  }

  async targets(selector: SeriesSelector): Promise<readonly SeriesTarget[] | undefined> {
    const { range } = selector;
    const deps = this.#chunkDeps(selector);
    if (range === undefined || deps.chunkHostIds === undefined) return undefined;
    const indexed = await listTargets(this.#searchDeps(selector), { ...selector, range });
    if (indexed === undefined || deps.chunkHostIds.length === 0) return indexed;
    const replaced = new Set(deps.chunkHostIds);
    return (await targetsInChunks(deps, selector))?.concat(
      indexed.filter(({ hostId }) => !replaced.has(hostId)),
    );
  }

  async labelValues(label: string, selector: SeriesSelector): Promise<readonly string[] | undefined> {
    const { catalogue, retired } = this.#contents;
    const { range } = selector;
    if (this.mayHaveChunks(selector)) return undefined;
    const valuesIn = (within: TimeRange): Promise<string[] | undefined> =>
      listLabelValues(this.#searchDeps(selector), label, { ...selector, range: within });
    if (range !== undefined) return await valuesIn(range);
    // The catalogue lists its own series quickly, but retired ones take far longer than reading the index.
    if (catalogue.retired.size === 0) return undefined;
    // The index cannot tell whether a trim has removed a value that ends in the block of its cutoff.
    const startMs = retired.trimmedMs();
    const possible = await valuesIn({ ...allTime, startMs });
    const certain = await valuesIn({ ...allTime, startMs: startMs + blockMs });
    return certain?.length === possible?.length ? certain : undefined;
  }

  columns(request: ReadRequest): AsyncIterable<ColumnSlice> {
    return readColumns(this.#deps, request);
  }

  select(selector: SampleSelector): AsyncIterable<HostRuns> {
    if (!this.mayHaveChunks(selector)) return selectSeries(this.#searchDeps(selector), selector);
    this.#contents.merger.areChunksQueried = true;
    return selectWithChunks(this.#chunkDeps(selector), selector);
  }

  /** Only the main thread uses LevelDB, so there is no snapshot while it may have chunks of the selected samples. */
  async snapshot(request: SnapshotRequest): Promise<StoreSnapshot | undefined> {
    const { selectors, range, hostIds } = request;
    if (selectors.some((matchers) => this.mayHaveChunks({ matchers, range, ...(hostIds && { hostIds }) })))
      return undefined;
    return await takeSnapshot(this.#deps, request);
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
  #searchDeps({ matchers = [] }: SeriesSelector): SelectDeps {
    const { retirer, journal } = this.#contents;
    // The head may have late samples of retired series, whose metric the catalogue lacks.
    const isAbsent =
      retirer.untilMs < journal.head.minMs &&
      matchers.some(
        ({ label, type, value }) =>
          label === "__name__" && type === "=" && !this.#contents.catalogue.hasMetric(value),
      );
    return { ...this.#deps, ...(isAbsent && { head: emptyHead }) };
  }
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
