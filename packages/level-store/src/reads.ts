import { setImmediate as nextTurn } from "node:timers/promises";
import type {
  ColumnSlice,
  HostRuns,
  HostSeries,
  HostUsage,
  ReadRequest,
  SampleSelector,
  SeriesSelector,
  SeriesTarget,
  UsageSelector,
} from "@mon/store";
import { type Catalogue, selectSeriesInTurns } from "@mon/store/driver";
import { selectWithChunks } from "./chunks/chunk-select.ts";
import { type ReadDeps, readColumns } from "./chunks/reader.ts";
import type { Database } from "./database/database.ts";
import type { StoredHosts } from "./hosts/stored-hosts.ts";
import type { Journal } from "./journal/journal.ts";
import { listSeries, listTargets, type SelectDeps, selectSeries } from "./query/select.ts";
import { listUsage } from "./query/usage.ts";

/** What reads use of an open directory. */
interface ReadContents extends Omit<SelectDeps, "head"> {
  readonly database: Database;
  readonly journal: Journal;
  readonly catalogue: Catalogue;
  readonly stored: StoredHosts;
  readonly merger: { readonly hasChunks: boolean };
}

/**
 * Chooses how a read is answered. The indexes of the segments and the head find series directly. While LevelDB still has chunks,
 * which no index covers, the catalogue lists the series instead.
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
      losses: contents.losses,
      maxSliceSamples,
      noteUnreadable: (reason) => contents.noteUnreadable(reason),
    };
  }

  series(selector: SeriesSelector): AsyncIterable<HostSeries> {
    const { range } = selector;
    if (range === undefined || this.#contents.merger.hasChunks) return this.#catalogueSeries(selector);
    return listSeries(this.#searchDeps(selector), { ...selector, range });
  }

  async targets(selector: SeriesSelector): Promise<readonly SeriesTarget[] | undefined> {
    const { range } = selector;
    if (range === undefined || this.#contents.merger.hasChunks) return undefined;
    return await listTargets(this.#searchDeps(selector), { ...selector, range });
  }

  columns(request: ReadRequest): AsyncIterable<ColumnSlice> {
    return readColumns(this.#deps, request);
  }

  select(selector: SampleSelector): AsyncIterable<HostRuns> {
    if (!this.#contents.merger.hasChunks) return selectSeries(this.#searchDeps(selector), selector);
    return selectWithChunks(
      { ...this.#deps, listSeries: (listed) => this.#catalogueSeries(listed) },
      selector,
    );
  }

  usage(selector: UsageSelector): AsyncIterable<HostUsage> {
    return listUsage(this.#deps, selector);
  }

  #catalogueSeries(selector: SeriesSelector): AsyncGenerator<HostSeries> {
    const { catalogue, stored } = this.#contents;
    return selectSeriesInTurns(catalogue, selector, nextTurn, stored);
  }

  /** A search indexes all series of the head. Rules often ask for a metric that no host has, and that needs no index. */
  #searchDeps({ matchers = [] }: SeriesSelector): SelectDeps {
    const isAbsent = matchers.some(
      ({ label, type, value }) =>
        label === "__name__" && type === "=" && !this.#contents.catalogue.hasMetric(value),
    );
    return { ...this.#deps, ...(isAbsent && { head: { generations: [] } }) };
  }
}
