import type { Kind, SeriesSelector, TimeRange } from "@mon/store";
import type { SeriesTarget } from "@mon/store/internal";
import type { HeadPart, HeadRequest, HostInHead } from "../head/head-index.ts";
import type { Segment } from "../segments/segment-list.ts";
import type { SeriesPart, Shape } from "../segments/series-parts.ts";
import { Findings, type FoundHost } from "./findings.ts";
import type { FoundExtent } from "./found-extents.ts";
import type { LabelValues } from "./label-values.ts";
import { Pace, shapeWork } from "./pace.ts";
import { PartFilter } from "./part-filter.ts";
import { SegmentSearch } from "./segment-search.ts";

/** A series, and where its samples are. */
export interface FoundSeries {
  readonly shape: Shape;
  readonly target: SeriesPart;
  kind: Kind;
  readonly extents: FoundExtent[];
  /** Pairs of an index into {@link FoundHost.heads} and an index into the series of that selection. */
  heads: number[];
}

export interface SearchOptions {
  /** Ignores the other series of a target once a segment has one. Only the lists of targets are then complete. */
  readonly isForTargets?: boolean;
  /** Collects the values of a label instead of the series. */
  readonly values?: LabelValues;
  /** Called before the search allocates memory for what it has found. */
  readonly hold?: (bytes: number) => void;
}

/** What indexing a series of the head costs, in the unit of {@link Pace}. */
const indexWork = 50;
/** The approximate memory of a selected series of the head. */
const headSeriesBytes = 80;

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
  readonly #values: LabelValues | undefined;

  /** @throws {StoreError} STORE_MATCHER_INVALID */
  constructor(
    selector: SeriesSelector & { readonly range: TimeRange },
    { isForTargets = false, values, hold }: SearchOptions = {},
  ) {
    this.#found = new Findings(hold);
    this.missing = this.#found.missing;
    this.#isForTargets = isForTargets;
    this.#isApproximate = selector.isApproximate === true;
    this.#values = values;
    this.#filter = new PartFilter(selector);
    this.#range = selector.range;
    this.#pace = new Pace(this.#filter, selector.signal);
  }

  /** Returns the hosts that have matching series, in order of id. */
  hosts(): FoundHost[] {
    return [...this.#found.hosts.keys()].sort().map((hostId) => this.#found.hosts.get(hostId)!);
  }

  /** Returns the targets that have matching series. Those in the head may have no samples in the range. */
  targets(): SeriesTarget[] {
    return Array.from(this.#found.foundTargets.keys(), (number) =>
      seriesTargetOf(this.#found.targets.parts[number]!),
    );
  }

  /** Returns exactly the targets of the series that {@link seriesOf} gives. */
  async targetsInRange(): Promise<SeriesTarget[]> {
    const targets = new Set<SeriesPart>();
    const inHead = new Set<FoundHost>();
    this.#found.foundTargets.forEach((host, number) => {
      if (host.heads.length === 0) targets.add(this.#found.targets.parts[number]!);
      else inHead.add(host);
    });
    for (const host of inHead) {
      for (const { target } of this.seriesOf(host)) targets.add(target);
      for (const { series } of host.heads)
        if (this.#pace.isSpent(indexWork * series.length)) await this.#pace.breathe();
    }
    return Array.from(targets, seriesTargetOf);
  }

  extentsOf(host: FoundHost): FoundExtent[] {
    return this.#found.extents.of(host);
  }

  storedBytesOf(extent: FoundExtent): number {
    return this.#found.extents.storedBytesOf(extent);
  }

  /** Groups what was found of a host by series. */
  seriesOf(foundHost: FoundHost): FoundSeries[] {
    const { heads } = foundHost;
    const found = new Map<number, FoundSeries>();
    let firstTarget = -1;
    const seriesAt = (shape: number, target: number, kind: Kind): FoundSeries => {
      if (firstTarget < 0) firstTarget = target;
      // Most hosts have one target, and their keys are then small integers, which a map finds much faster than other numbers.
      const key = (target - firstTarget) * 2 ** 26 + shape;
      let series = found.get(key);
      if (series === undefined) {
        series = {
          shape: this.#found.shapes.at(shape),
          target: this.#found.targets.parts[target]!,
          kind,
          extents: [],
          heads: [],
        };
        found.set(key, series);
      } else if (kind < series.kind) series.kind = kind;
      return series;
    };
    for (const extent of this.extentsOf(foundHost))
      seriesAt(extent.shape, extent.target, extent.kind).extents.push(extent);
    for (let head = 0; head < heads.length; head++) {
      const { series } = heads[head]!;
      const kinds = heads[head]!.kinds(this.#range);
      for (let i = 0; i < series.length; i++) {
        if (kinds[i] === undefined) continue;
        const one = seriesAt(series[i]!.shape, series[i]!.target, kinds[i]!);
        // The first `push` would reserve 17 elements, and most series are in one generation.
        if (one.heads.length === 0) one.heads = [head, i];
        else one.heads.push(head, i);
      }
    }
    return [...found.values()];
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
    const inSegments = this.#isForTargets ? new Set(found.foundTargets.keys()) : undefined;
    const add = (host: HostInHead): number => {
      const { series } = host;
      found.hostOf(host.hostId).heads.push(host);
      let previous = -1;
      for (const { target } of series) {
        if (target !== previous) found.hostOfTarget(target);
        previous = target;
      }
      found.hold(headSeriesBytes * series.length);
      return indexWork;
    };
    return this.visitHead(parts, add, {
      numbers: found,
      isForTargets: this.#isForTargets && this.#isApproximate,
      skipsTarget: inSegments && ((target) => inSegments.has(found.targets.numberOf(target))),
    });
  }

  #addHeadValues(parts: readonly HeadPart[], values: LabelValues): Promise<void> {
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
  async visitHead<Host extends HostInHead>(
    parts: readonly HeadPart<Host>[],
    visit: (host: Host) => number,
    request: Omit<HeadRequest, "filter">,
  ): Promise<void> {
    const pace = this.#pace;
    const filter = this.#filter;
    for (const part of parts) {
      // All queries share the index, so building it does not make this one long.
      for (const series of part.update(filter)) if (pace.isSpent(indexWork * series)) await pace.breathe(0);
      for (const series of part.select({ ...request, filter }, (host) => pace.isSpent(visit(host))))
        if (pace.isSpent(shapeWork * series)) await pace.breathe();
    }
  }
}

function seriesTargetOf({ name, labels }: SeriesPart): SeriesTarget {
  return { hostId: name, labels };
}
