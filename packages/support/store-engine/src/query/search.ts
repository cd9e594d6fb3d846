import type { Kind, Series, SeriesSelector, TimeRange } from "@mon/store";
import { type SeriesTarget, separateTargetsMax } from "@mon/store/internal";
import type { HeadHosts, HostInHead } from "../head/entries.ts";
import type { HeadPart } from "../head/head-index.ts";
import type { HeadRequest } from "../head/head-selector.ts";
import type { Segment } from "../segments/segment-list.ts";
import type { SeriesPart, Shape } from "../segments/series-parts.ts";
import { seriesOf, targetLabels } from "../segments/series-parts.ts";
import { quoted, valueHashOf } from "../segments/target-keys.ts";
import { Findings, type FoundHost } from "./findings.ts";
import type { FoundExtent } from "./found-extents.ts";
import type { ShapeCollector } from "./label-values.ts";
import { Pace, shapeWork } from "./pace.ts";
import { PartFilter, type ShardedSelector } from "./part-filter.ts";
import { SegmentSearch } from "./segment-search.ts";

/** A series, and where its samples are. */
export interface FoundSeries {
  readonly shape: Shape;
  readonly target: SeriesPart;
  kind: Kind;
  extents: FoundExtent[];
  /** Pairs of an index into {@link FoundHost.heads} and an index into the series of that selection. */
  heads: number[];
}

export interface SearchOptions {
  /** Finds only the targets. Unless the selector is approximate, they are exactly those with samples in the range. */
  readonly isForTargets?: boolean;
  /** Lets the search end once it has found more targets than this. */
  readonly targetsMax?: number | undefined;
  /** Collects the values or the names of labels instead of the series. */
  readonly values?: ShapeCollector;
  /** Called before the search allocates memory for what it has found. */
  readonly hold?: (bytes: number) => void;
}

/** The approximate memory of a {@link FoundSeries} with its decoded shape, and how many are charged at once. */
const foundSeriesBytes = 500;
const seriesPerPayment = 1_024;

/** What indexing a series of the head costs, in the unit of {@link Pace}. */
const indexWork = 50;
/** Finds the series of a selector in segments and in the head, without reading samples. */
export class Search {
  /** What could not be read. */
  readonly missing: Set<string>;
  readonly #filter: PartFilter;
  readonly #range: TimeRange;
  readonly #pace: Pace;
  readonly #found: Findings;
  readonly #isForTargets: boolean;
  readonly #isApproximate: boolean;
  readonly #values: ShapeCollector | undefined;
  readonly #hold: SearchOptions["hold"];
  /** How many series of one host are paid for. Callers keep the series of few hosts at a time, so only the largest host counts. */
  #paidSeries = seriesPerPayment;

  /** @throws {StoreError} STORE_MATCHER_INVALID */
  constructor(
    selector: ShardedSelector & { readonly range: TimeRange },
    { isForTargets = false, targetsMax = Number.POSITIVE_INFINITY, values, hold }: SearchOptions = {},
  ) {
    this.#found = new Findings(selector.range, hold, targetsMax);
    this.missing = this.#found.missing;
    this.#isForTargets = isForTargets;
    this.#isApproximate = selector.isApproximate === true;
    this.#values = values;
    this.#hold = hold;
    this.#filter = new PartFilter(selector);
    this.#range = selector.range;
    this.#pace = new Pace(this.#filter, selector.signal);
  }

  /** Whether no series was found. */
  get isEmpty(): boolean {
    return this.#found.size === 0;
  }

  /** The number of extents that were found. */
  get extentCount(): number {
    return this.#found.extents.size;
  }

  /** Yields the hosts that have matching series, in order of id. */
  hosts(): Generator<FoundHost, void> {
    return this.#found.hosts();
  }

  /** Returns the targets that have matching series. Those in the head may have no samples in the range. */
  targets({ joinsPlainTargets }: Pick<SeriesSelector, "joinsPlainTargets"> = {}): SeriesTarget[] {
    if (joinsPlainTargets && this.#found.size > separateTargetsMax) return this.#found.joinedTargets();
    return this.#found.decodeTargets(this.#found.numbers());
  }

  /** Whether the search has ended early, because it has found more than `targetsMax` targets. */
  get hasTooMany(): boolean {
    return this.#found.hasTooMany;
  }

  /** Returns the names of the labels of {@link targets}. */
  targetLabelNames(): string[] {
    const { keys } = this.#found.targets;
    const numbers = this.#found.numbers();
    return [...targetLabels].filter((name) => {
      const label = quoted(name);
      return numbers.some((number) => valueHashOf(keys, number, label) !== undefined);
    });
  }

  /** Returns those of {@link targets} whose series may have the same labels in PromQL as those of another. */
  sharedTargets(): SeriesTarget[] {
    return this.#found.decodeTargets(this.#found.withSharedInstance());
  }

  /** Another call, or {@link seriesOf}, may return other objects for the same extents and places. */
  extentsOf(host: FoundHost): readonly FoundExtent[] {
    return this.#found.extentsOf(host);
  }

  storedBytesOf(extent: FoundExtent): number {
    return this.#found.extents.storedBytesOf(extent);
  }

  /** Groups what was found of a host by series. @param isWanted - leaves out series, for which no objects are then kept */
  seriesOf(foundHost: FoundHost, isWanted?: (series: Series) => boolean): FoundSeries[] {
    const { heads } = foundHost;
    const all: FoundSeries[] = [];
    // Most searches find one series of a host, which needs no map.
    let found: Map<number, FoundSeries> | undefined;
    const unwanted = isWanted && new Set<number>();
    let firstKey = 0;
    let firstTarget = -1;
    const seriesAt = (shape: number, target: number, kind: Kind): FoundSeries | undefined => {
      if (firstTarget < 0) firstTarget = target;
      // Most hosts have one target, and their keys are then small integers, which a map finds much faster than other numbers.
      const key = (target - firstTarget) * 2 ** 26 + shape;
      let series = all.length > 0 && key === firstKey ? all[0] : found?.get(key);
      if (series === undefined) {
        if (unwanted?.has(key)) return undefined;
        const ownShape = this.#found.shapes.at(shape);
        const ownTarget = this.#found.targets.at(target);
        if (isWanted?.(seriesOf(ownShape, ownTarget, kind)) === false) {
          unwanted?.add(key);
          return undefined;
        }
        if (all.length === this.#paidSeries) {
          this.#hold?.(seriesPerPayment * foundSeriesBytes);
          this.#paidSeries += seriesPerPayment;
        }
        series = { shape: ownShape, target: ownTarget, kind, extents: [], heads: [] };
        if (all.push(series) === 1) firstKey = key;
        else found = (found ?? new Map()).set(key, series);
      } else if (kind < series.kind) series.kind = kind;
      return series;
    };
    for (const extent of this.extentsOf(foundHost)) {
      const one = seriesAt(extent.shape, extent.target, extent.kind);
      if (one === undefined) continue;
      // The first `push` would reserve 17 elements.
      if (one.extents.length === 0) one.extents = [extent];
      else one.extents.push(extent);
    }
    for (let head = 0; head < heads.length; head++) {
      const { series } = heads[head]!;
      const kinds = heads[head]!.kinds(this.#range);
      for (let i = 0; i < series.length; i++) {
        if (kinds[i] === undefined) continue;
        const one = seriesAt(series[i]!.shape, series[i]!.target, kinds[i]!);
        if (one === undefined) continue;
        // Most series are in one generation.
        if (one.heads.length === 0) one.heads = [head, i];
        else one.heads.push(head, i);
      }
    }
    return all;
  }

  addSegments(segments: readonly Segment[]): Promise<void> {
    return new SegmentSearch({
      filter: this.#filter,
      range: this.#range,
      pace: this.#pace,
      found: this.#found,
      isForTargets: this.#isForTargets,
      values: this.#values,
    }).add(segments);
  }

  addHead(parts: readonly HeadPart[]): Promise<void> {
    const found = this.#found;
    const values = this.#values;
    if (values !== undefined) return this.#addHeadValues(parts, values);
    if (this.#isForTargets) return this.#addHeadTargets(parts);
    return this.#searchHead(parts, { numbers: found }, (hosts, id) => {
      found.addHead(hosts, id);
      return indexWork;
    });
  }

  #addHeadTargets(parts: readonly HeadPart[]): Promise<void> {
    const found = this.#found;
    const request = {
      numbers: found,
      isForTargets: this.#isApproximate,
      skipsTarget: (number: number) => found.has(number),
    };
    if (this.#isApproximate) {
      return this.#searchHead(parts, request, (hosts, id) => {
        hosts.visitSeries(id, found.add);
        hosts.clear();
        return indexWork;
      });
    }
    const add = (host: HostInHead): number => {
      for (const [i, kind] of host.kinds(this.#range).entries())
        if (kind !== undefined) found.add(host.series[i]!.target);
      return indexWork * host.series.length;
    };
    return this.visitHead(parts, add, request);
  }

  #addHeadValues(parts: readonly HeadPart[], values: ShapeCollector): Promise<void> {
    const add = (host: HostInHead): number => {
      const { series } = host;
      for (const [i, kind] of host.kinds(this.#range).entries())
        if (kind !== undefined) values.add(this.#found.shapes.at(series[i]!.shape), true);
      return shapeWork * series.length;
    };
    return this.visitHead(parts, add, {
      numbers: this.#found,
      skipsShape: (series) => !values.needs(series),
    });
  }

  /**
   * Visits the hosts that have matching series in the head, without adding them.
   *
   * @param visit - returns its work, where copying a sample counts 1
   */
  visitHead<Host extends HostInHead>(
    parts: readonly HeadPart<Host>[],
    visit: (host: Host) => number,
    request: Omit<HeadRequest, "filter" | "hold">,
  ): Promise<void> {
    return this.#searchHead(parts, request, (hosts, id) => {
      const work = visit(hosts.at(id));
      hosts.clear();
      return work;
    });
  }

  async #searchHead<Host extends HostInHead>(
    parts: readonly HeadPart<Host>[],
    request: Omit<HeadRequest, "filter" | "hold">,
    visit: (hosts: HeadHosts<Host>, id: number) => number,
  ): Promise<void> {
    const pace = this.#pace;
    const filter = this.#filter;
    const found = this.#found;
    for (const part of parts) {
      if (found.hasTooMany) return;
      // All queries share the index, so building it does not make this one long.
      for (const series of part.update(filter)) if (pace.isSpent(indexWork * series)) await pace.breathe(0);
      const wanted = { ...request, filter, hold: found.hold };
      for (const series of part.select(wanted, (hosts, id) => pace.isSpent(visit(hosts, id)))) {
        found.hold();
        if (pace.isSpent(shapeWork * series)) await pace.breathe();
      }
    }
  }
}
