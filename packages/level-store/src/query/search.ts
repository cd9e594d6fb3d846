import { nextQueryTurn } from "@mon/base/internal";
import { type Kind, type SeriesSelector, type SeriesTarget, StoreError, type TimeRange } from "@mon/store";
import type { HeadPart, HostInHead } from "../head/head-index.ts";
import type { Span } from "../segments/format.ts";
import type { Directory, Group, TargetDirectory } from "../segments/segment-index.ts";
import type { Segment } from "../segments/segment-list.ts";
import { PartNumbers, type SeriesPart } from "../segments/series-parts.ts";
import { targetsOf } from "../segments/target-list.ts";
import { deletedRanges } from "../segments/tombstone.ts";
import { hoursIn, hoursWithin, visibleHours } from "../segments/visibility.ts";
import { type ExtentChain, type FoundExtent, FoundExtents } from "./found-extents.ts";
import { PartFilter } from "./part-filter.ts";

export interface FoundHost extends ExtentChain {
  readonly hostId: string;
  readonly heads: HostInHead[];
}

/** A series, and where its samples are. */
export interface FoundSeries {
  readonly shape: SeriesPart;
  readonly target: SeriesPart;
  kind: Kind;
  readonly extents: FoundExtent[];
  /** Pairs of an index into {@link FoundHost.heads} and an index into the series of that selection. */
  heads: number[];
}

export interface SearchOptions {
  /** Ignores the other series of a target once a segment has one. Only the lists of targets are then complete. */
  readonly isForTargets?: boolean;
  /** Called before the search allocates memory for what it has found. */
  readonly hold?: (bytes: number) => void;
}

/** The work between two turns of the event loop, where examining one extent counts 1. It takes about a millisecond. */
const workPerTurn = 80_000;
/** What indexing a series of the head and testing a shape cost, in the same unit. */
const indexWork = 50;
const shapeWork = 8;
/** A query holds 36 bytes for each extent that it has found. */
const extentsMax = 8_000_000;
/** The number of group indexes that are loaded at a time. */
const groupsAtOnce = 32;
/** The extents that are examined between two checks of the work. Each may run a regular expression on its target. */
const extentsAtOnce = 256;

/** Finds the series of a selector in segments and in the head, without reading samples. */
export class Search {
  /** What could not be read. */
  readonly missing: Set<string> = new Set();
  readonly #filter: PartFilter;
  readonly #range: TimeRange;
  readonly #signal: AbortSignal | undefined;
  readonly #shapes = new PartNumbers();
  readonly #targets = new PartNumbers();
  /** For each list of shapes in the head, their numbers in this search plus 1, or 0 if they have none yet. Hosts share these lists. */
  readonly #headShapes = new Map<readonly SeriesPart[], Int32Array>();
  readonly #hosts = new Map<string, FoundHost>();
  /** Maps the number of each target that has matching series to its host. */
  readonly #foundTargets = new Map<number, FoundHost>();
  readonly #extents: FoundExtents;
  /**
   * The loops over extents only test this flag. An operation that only a search for targets ran there would make V8 discard their
   * optimized code at the first such search.
   */
  readonly #isForTargets: boolean;
  #work = 0;

  /** @throws {StoreError} STORE_MATCHER_INVALID */
  constructor(
    selector: SeriesSelector & { readonly range: TimeRange },
    { isForTargets = false, hold }: SearchOptions = {},
  ) {
    this.#extents = new FoundExtents(hold);
    this.#isForTargets = isForTargets;
    this.#filter = new PartFilter(selector);
    this.#range = selector.range;
    this.#signal = selector.signal;
  }

  /** Returns the hosts that have matching series, in order of id. */
  hosts(): FoundHost[] {
    return [...this.#hosts.keys()].sort().map((hostId) => this.#hosts.get(hostId)!);
  }

  /** Returns the targets that have matching series. Those in the head may have no samples in the range. */
  targets(): SeriesTarget[] {
    return Array.from(this.#foundTargets.keys(), (number) => seriesTargetOf(this.#targets.parts[number]!));
  }

  /** Returns exactly the targets of the series that {@link seriesOf} gives. */
  async targetsInRange(): Promise<SeriesTarget[]> {
    const targets = new Set<SeriesPart>();
    const inHead = new Set<FoundHost>();
    this.#foundTargets.forEach((host, number) => {
      if (host.heads.length === 0) targets.add(this.#targets.parts[number]!);
      else inHead.add(host);
    });
    for (const host of inHead) {
      for (const { target } of this.seriesOf(host)) targets.add(target);
      for (const { series } of host.heads)
        if (this.#isSpent(indexWork * series.length)) await this.#breathe();
    }
    return Array.from(targets, seriesTargetOf);
  }

  extentsOf(host: FoundHost): FoundExtent[] {
    return this.#extents.of(host);
  }

  storedBytesOf(extent: FoundExtent): number {
    return this.#extents.storedBytesOf(extent);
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
          shape: this.#shapes.parts[shape]!,
          target: this.#targets.parts[target]!,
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
      const { series, shapes, targets } = heads[head]!;
      const kinds = heads[head]!.kinds(this.#range);
      const numbers = this.#headShapes.get(shapes) ?? new Int32Array(shapes.length);
      this.#headShapes.set(shapes, numbers);
      for (let i = 0; i < series.length; i++) {
        if (kinds[i] === undefined) continue;
        const inHead = series[i]!.shape;
        numbers[inHead] ||= this.#shapes.numberOf(shapes[inHead]!) + 1;
        const shape = numbers[inHead] - 1;
        const one = seriesAt(shape, this.#targets.numberOf(targets[series[i]!.target]!), kinds[i]!);
        // The first `push` would reserve 17 elements, and most series are in one generation.
        if (one.heads.length === 0) one.heads = [head, i];
        else one.heads.push(head, i);
      }
    }
    return [...found.values()];
  }

  async addSegments(segments: readonly Segment[]): Promise<void> {
    const onDamage = (reason: string): void => void this.missing.add(reason);
    const { names } = this.#filter;
    // In order of windows, the pages of a series are nearly always found in order of time.
    for (const segment of segments.toSorted((a, b) => a.info.startHour - b.info.startHour)) {
      if (names !== undefined && !segment.isDamaged) {
        if (segment.file.lacksAll(names)) continue;
        const excerpt = segment.file.excerptOf(names);
        if (excerpt !== undefined) {
          const targets = await this.#targetsIn(segment, excerpt, excerpt.targetIndexes);
          if (targets !== undefined) await this.#addGroups(excerpt.groups, targets);
          continue;
        }
      }
      const directory = await segment.readableDirectory(onDamage);
      if (directory !== undefined) await this.#addSegment(segment, directory);
    }
  }

  addHead(parts: readonly HeadPart[]): Promise<void> {
    const inSegments = this.#isForTargets ? new Set(this.#foundTargets.keys()) : undefined;
    const add = (host: HostInHead): number => {
      this.#hostOf(host.hostId).heads.push(host);
      let previous = -1;
      for (const { target } of host.series) {
        if (target !== previous) this.#hostOfTarget(this.#targets.numberOf(host.targets[target]!));
        previous = target;
      }
      return indexWork;
    };
    return this.visitHead(
      parts,
      add,
      inSegments && ((target) => inSegments.has(this.#targets.numberOf(target))),
    );
  }

  /**
   * Visits the hosts that have matching series in the head, without adding them.
   *
   * @param visit - returns its work, where copying a sample counts 1
   * @param skips - selects targets that may be left out
   */
  async visitHead<Host extends HostInHead>(
    parts: readonly HeadPart<Host>[],
    visit: (host: Host) => number,
    skips?: (target: SeriesPart) => boolean,
  ): Promise<void> {
    const found = (host: Host): void => {
      this.#work += visit(host);
    };
    for (const part of parts) {
      // All queries share the index, so building it does not make this one long.
      for (const series of part.update(this.#filter))
        if (this.#isSpent(indexWork * series)) await this.#breathe(0);
      for (const series of part.select(this.#filter, found, skips))
        if (this.#isSpent(shapeWork * series)) await this.#breathe();
    }
  }

  async #addSegment(segment: Segment, directory: Directory): Promise<void> {
    const filter = this.#filter;
    const indexes = new Set<number>();
    for (const name of filter.names ?? directory.groupsOfName.keys()) {
      // An excerpt must have all listed names, even those that another condition of this selector excludes.
      if (filter.names !== undefined || filter.wantsName(name))
        for (const index of directory.groupsOfName.get(name) ?? []) indexes.add(index);
      if (this.#isSpent(shapeWork)) await this.#breathe();
    }
    if (indexes.size === 0) return;
    let candidates = candidatesIn(directory, filter);
    // Testing all targets first avoids loading the indexes of a segment that has no new target.
    if (this.#isForTargets && filter.names === undefined)
      candidates ??= Array.from({ length: directory.targets.length }, (_, index) => index);
    const targets = await this.#targetsIn(segment, directory, candidates);
    if (targets === undefined) return;
    const spans = [...indexes].map((index) => directory.groups[index]!);
    // A search without metric names reads all groups of a segment, and is rarely repeated for the same hosts.
    await this.#addGroups(spans, targets, filter.names && candidates);
    if (filter.names !== undefined) await segment.file.cacheExcerpt(directory, filter.names, spans);
  }

  /** @param candidates - the ascending indexes of the targets whose extents are worth caching on their own */
  async #addGroups(
    spans: readonly Span[],
    targets: WantedTargets,
    candidates?: readonly number[],
  ): Promise<void> {
    const filter = this.#filter;
    const { segment, directory } = targets;
    const { file } = segment;
    for (let begin = 0; begin < spans.length; begin += groupsAtOnce) {
      const some = spans.slice(begin, begin + groupsAtOnce);
      const groups = candidates ? await file.groupsOf(directory, some, candidates) : await file.groups(some);
      for (const group of groups) {
        if (group === undefined) this.missing.add(segment.noteDamagedBlock());
        for (let shape = 0; group !== undefined && shape < group.shapeCount; shape++) {
          if (this.#isSpent(shapeWork)) await this.#breathe();
          const part = group.shape(shape);
          if (!filter.wantsShape(part)) continue;
          const end = group.firstExtentFrom(shape, targets.first + targets.byOffset.length);
          for (let from = group.firstExtentFrom(shape, targets.first); from < end; from += extentsAtOnce) {
            const work = this.#addExtents(group, part, from, Math.min(from + extentsAtOnce, end), targets);
            if (this.#isSpent(work)) await this.#breathe();
          }
        }
      }
      if (this.#extents.size > extentsMax) {
        const remedy = "ask for a shorter range or fewer series";
        throw new StoreError(
          "STORE_UNAVAILABLE",
          `the selector has more than ${extentsMax} parts of series: ${remedy}`,
        );
      }
    }
  }

  /**
   * @param candidates - the ascending indexes of the targets that may match; undefined if all of them may
   * @returns undefined if none of the candidates matches
   */
  async #targetsIn(
    segment: Segment,
    directory: TargetDirectory,
    candidates: readonly number[] | undefined,
  ): Promise<WantedTargets | undefined> {
    if (candidates?.length === 0) return undefined;
    const first = candidates?.[0] ?? 0;
    const end = candidates === undefined ? directory.targets.length : candidates.at(-1)! + 1;
    const byOffset: WantedTargets["byOffset"] = new Array(end - first);
    const wanted: WantedTargets = { segment, directory, first, byOffset, places: new Map() };
    if (candidates === undefined) return wanted;
    byOffset.fill(false);
    for (const index of candidates) {
      byOffset[index - first] = this.#testTarget(wanted, index);
      if (this.#isSpent(shapeWork)) await this.#breathe();
    }
    return wanted.places.size === 0 ? undefined : wanted;
  }

  /** Returns false unless a target of a segment matches and has visible hours in the range. */
  #testTarget({ segment, directory, places }: WantedTargets, index: number): WantedTarget | false {
    const host = directory.targets.hostOf(index);
    if (host === undefined) return false;
    const range = this.#range;
    const hours = visibleHours(host, segment) & hoursIn(host, range);
    if (hours === 0 || !this.#filter.wantsHost(host.hostId)) return false;
    const target = directory.targets.at(index);
    if (!this.#filter.wantsTarget(target)) return false;
    const number = this.#targets.numberOf(target);
    const found = this.#foundTargets.get(number);
    if (found !== undefined && this.#isForTargets) return false;
    let place = places.get(host.index);
    if (place === undefined) {
      place = this.#extents.addPlace({ segment, host, range, hours }, directory);
      places.set(host.index, place);
    }
    return { place, hours, number, found };
  }

  /** Adds those of a shape's extents in [`first`, `end`) whose targets are wanted. @returns the work that it took */
  #addExtents(group: Group, part: SeriesPart, first: number, end: number, targets: WantedTargets): number {
    const known = this.#extents.size;
    const { tombstones, expiry } = targets.segment;
    let shape = -1;
    for (let index = first; index < end; index++) {
      const offset = group.targets[index]! - targets.first;
      targets.byOffset[offset] ??= this.#testTarget(targets, group.targets[index]!);
      const target = targets.byOffset[offset];
      if (target === false || (target.found !== undefined && this.#isForTargets)) continue;
      const { number } = target;
      const hours = target.hours & group.hours[index]!;
      if (hours === 0) continue;
      let deleted: readonly TimeRange[] | undefined;
      if (tombstones.length > 0 || expiry !== undefined) {
        const place = this.#extents.place(target.place);
        const ranges = deletedRanges(tombstones, part, this.#targets.parts[number]!, expiry);
        if (ranges.some((range) => (hours & ~hoursWithin(place.host, range)) === 0)) continue;
        if (ranges.some((range) => (hours & hoursIn(place.host, range)) !== 0)) deleted = ranges;
      }
      if (shape < 0) shape = this.#shapes.numberOf(part);
      target.found ??= this.#hostOfTarget(number);
      this.#extents.add(target.found, { place: target.place, group, index, shape, target: number, deleted });
    }
    return (end - first) * (expiry === undefined ? 1 : shapeWork) + shapeWork * (this.#extents.size - known);
  }

  /** Records that a target has matching series, and returns its host. */
  #hostOfTarget(number: number): FoundHost {
    let host = this.#foundTargets.get(number);
    if (host === undefined) {
      host = this.#hostOf(this.#targets.parts[number]!.name);
      this.#foundTargets.set(number, host);
    }
    return host;
  }

  #hostOf(hostId: string): FoundHost {
    let host = this.#hosts.get(hostId);
    if (host === undefined) {
      host = emptyHost(hostId);
      this.#hosts.set(hostId, host);
    }
    return host;
  }

  #isSpent(work: number): boolean {
    this.#work += work;
    return this.#work + this.#filter.cost >= workPerTurn;
  }

  async #breathe(turns = 1): Promise<void> {
    this.#work = 0;
    this.#filter.cost = 0;
    await nextQueryTurn(this.#signal, turns);
    this.#signal?.throwIfAborted();
  }
}

export function emptyHost(hostId: string): FoundHost {
  return { hostId, extentCount: 0, lastExtent: 0, heads: [] };
}

function seriesTargetOf({ name, labels }: SeriesPart): SeriesTarget {
  return { hostId: name, labels };
}

/** Lists, ascending, the indexes of the targets that may match, or returns undefined if all of them may. */
function candidatesIn(directory: Directory, { hostIds, targetValues }: PartFilter): number[] | undefined {
  const lists = hostIds
    ? [...hostIds].flatMap((hostId) => directory.hosts.get(hostId) ?? []).map(targetsOf)
    : targetValues &&
      [...targetValues.values].map((value) => directory.targetsWith(targetValues.label, value));
  return lists?.flat().sort((a, b) => a - b);
}

/** The targets of a segment, from the first that may match to the last. */
interface WantedTargets {
  readonly segment: Segment;
  readonly directory: TargetDirectory;
  readonly first: number;
  /**
   * A target is tested when the first extent refers to it, and is undefined until then. Where hosts come and go, most targets have
   * only the series of alerts and of the hosts' history, which other queries never reach.
   */
  readonly byOffset: (WantedTarget | false | undefined)[];
  /** Maps the index of each wanted target's host to the number of its place. */
  readonly places: Map<number, number>;
}

interface WantedTarget {
  readonly place: number;
  /** The hours of that place. */
  readonly hours: number;
  /** Its number in this search. */
  readonly number: number;
  found: FoundHost | undefined;
}
