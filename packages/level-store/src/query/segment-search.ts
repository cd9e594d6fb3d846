import { StoreError, type TimeRange } from "@mon/store";
import type { Span } from "../segments/format.ts";
import type { Directory, Group, TargetDirectory } from "../segments/segment-index.ts";
import type { Segment } from "../segments/segment-list.ts";
import type { Shape } from "../segments/series-parts.ts";
import { targetsOf } from "../segments/target-list.ts";
import { deletedRanges } from "../segments/tombstone.ts";
import { hoursIn, hoursOfAnyHost, hoursWithin, visibleHours } from "../segments/visibility.ts";
import type { Findings, FoundHost } from "./findings.ts";
import type { LabelValues } from "./label-values.ts";
import { type Pace, shapeWork } from "./pace.ts";
import type { PartFilter } from "./part-filter.ts";
import { ShapeCandidates } from "./shape-candidates.ts";

export interface SegmentSearchDeps {
  readonly filter: PartFilter;
  readonly range: TimeRange;
  readonly pace: Pace;
  readonly found: Findings;
  /** Ignores the other series of a target once a segment has one. Only the lists of targets are then complete. */
  readonly isForTargets: boolean;
  /** Collects the values of a label instead of the series. */
  readonly values: LabelValues | undefined;
}

/** A query holds 36 bytes for each extent that it has found. */
const extentsMax = 8_000_000;
/** The indexes of groups are loaded and decoded together until they reach one of these sizes. */
const groupsAtOnce = { count: 32, bytes: 64 * 1024 } as const;
/** The extents that are examined between two checks of the work. Each may run a regular expression on its target. */
const extentsAtOnce = 256;

/** Finds the extents of a selector's series in segments. */
export class SegmentSearch {
  readonly #filter: PartFilter;
  readonly #range: TimeRange;
  readonly #pace: Pace;
  readonly #found: Findings;
  readonly #values: LabelValues | undefined;
  /**
   * The loops over extents only test this flag. An operation that only a search for targets ran there would make V8 discard their
   * optimized code at the first such search.
   */
  readonly #isForTargets: boolean;

  constructor({ filter, range, pace, found, isForTargets, values }: SegmentSearchDeps) {
    this.#filter = filter;
    this.#range = range;
    this.#pace = pace;
    this.#found = found;
    this.#values = values;
    this.#isForTargets = isForTargets;
  }

  async add(segments: readonly Segment[]): Promise<void> {
    const onDamage = (reason: string): void => void this.#found.missing.add(reason);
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

  async #addSegment(segment: Segment, directory: Directory): Promise<void> {
    const filter = this.#filter;
    const indexes = new Set<number>();
    for (const name of filter.names ?? directory.groupsOfName.keys()) {
      // An excerpt must have all listed names, even those that another condition of this selector excludes.
      if (filter.names !== undefined || filter.wantsName(name))
        for (const index of directory.groupsOfName.get(name) ?? []) indexes.add(index);
      if (this.#pace.isSpent(shapeWork)) await this.#pace.breathe();
    }
    if (indexes.size === 0) return;
    let candidates = candidatesIn(directory, filter);
    // Testing all targets first avoids loading the indexes of a segment that has no new target.
    if (this.#isForTargets && filter.names === undefined)
      candidates ??= Array.from({ length: directory.targets.length }, (_, index) => index);
    const targets = await this.#targetsIn(segment, directory, candidates);
    if (targets === undefined) return;
    const groups = [...indexes];
    const shapes = await this.#shapeCandidates(segment, directory, groups);
    if (shapes !== undefined && this.#values !== undefined)
      await this.#addValues(directory, groups, targets, shapes);
    else {
      const wanted = shapes === undefined ? groups : groups.filter((group) => shapes.hasAnyIn(group));
      await this.#addGroups(
        wanted.map((index) => directory.groups[index]!),
        targets,
        // A search without metric names reads all groups of a segment, and is rarely repeated for the same hosts.
        filter.names && candidates,
        shapes && ((group, shape) => shapes.has(wanted[group]!, shape)),
      );
    }
    if (filter.names === undefined) return;
    await segment.file.cacheExcerpt(
      directory,
      filter.names,
      groups.map((index) => directory.groups[index]!),
    );
  }

  /** Returns the shapes of some groups that may match, or undefined if the label index cannot exclude any. */
  async #shapeCandidates(
    { file }: Segment,
    { labels }: Directory,
    groups: readonly number[],
  ): Promise<ShapeCandidates | undefined> {
    const values = this.#values;
    if (labels === undefined || (this.#filter.onShape.length === 0 && values === undefined)) return undefined;
    const shapes = new ShapeCandidates(file, labels, groups, this.#pace);
    await shapes.narrow(this.#filter);
    if (values !== undefined) await shapes.keepOtherValues(values.label, values.confirmed);
    return shapes;
  }

  /** Loads a group only if it has a shape whose value is still not confirmed. */
  async #addValues(
    directory: Directory,
    groups: readonly number[],
    targets: WantedTargets,
    shapes: ShapeCandidates,
  ): Promise<void> {
    const { label, confirmed } = this.#values!;
    for (const group of groups) {
      if (!shapes.hasAnyIn(group)) continue;
      const known = confirmed.length;
      await this.#addGroups([directory.groups[group]!], targets, undefined, (_, shape) =>
        shapes.has(group, shape),
      );
      await shapes.removeValues(label, confirmed.slice(known));
    }
  }

  /**
   * @param candidates - the ascending indexes of the targets whose extents are worth caching on their own
   * @param mayMatch - excludes shapes, which are given by the index of their group in `spans` and by their index in that group
   */
  async #addGroups(
    spans: readonly Span[],
    targets: WantedTargets,
    candidates?: readonly number[],
    mayMatch?: (group: number, shape: number) => boolean,
  ): Promise<void> {
    const { segment, directory } = targets;
    const { file } = segment;
    const hours = hoursOfAnyHost(segment.info, this.#range);
    for (let begin = 0, next = 0; begin < spans.length; begin = next) {
      next = endOfBatch(spans, begin);
      const some = spans.slice(begin, next);
      const groups = candidates ? await file.groupsOf(directory, some, candidates) : await file.groups(some);
      for (const [offset, group] of groups.entries()) {
        if (group === undefined) this.#found.missing.add(segment.noteDamagedFileBlock());
        for (let index = 0; group !== undefined && index < group.shapeCount; index++) {
          if (this.#pace.isSpent(1)) await this.#pace.breathe();
          if (mayMatch !== undefined && !mayMatch(begin + offset, index)) continue;
          const end = group.firstExtentFrom(index, targets.first + targets.byOffset.length);
          let from = group.firstExtentFrom(index, targets.first);
          while (from < end && !this.#mayWant(group, from, hours, targets)) from++;
          const shape = from < end ? this.#wantedShape(group, index) : undefined;
          for (; shape !== undefined && from < end; from += extentsAtOnce) {
            const work = this.#addExtents(group, shape, from, Math.min(from + extentsAtOnce, end), targets);
            if (this.#pace.isSpent(work)) await this.#pace.breathe();
          }
        }
      }
      this.#found.hold();
      if (this.#found.extents.size > extentsMax) {
        const remedy = "ask for a shorter range or fewer series";
        throw new StoreError(
          "STORE_UNAVAILABLE",
          `the selector has more than ${extentsMax} parts of series: ${remedy}`,
        );
      }
    }
  }

  /** Tests an extent without its shape. Most shapes of a long segment may belong to pods that ended before the range. */
  #mayWant(group: Group, extent: number, hours: number, { byOffset, first }: WantedTargets): boolean {
    const target = byOffset[group.targets[extent]! - first];
    if (target === false || (target?.found !== undefined && this.#isForTargets)) return false;
    return (group.hours[extent]! & hours) !== 0;
  }

  #wantedShape({ shapes }: Group, index: number): Shape | undefined {
    if (!this.#filter.wantsName(shapes.nameAt(index))) return undefined;
    this.#pace.isSpent(shapeWork);
    const shape = shapes.at(index);
    return this.#filter.wantsLabels(shape.labels) && this.#values?.needs(shape) !== false ? shape : undefined;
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
      if (this.#pace.isSpent(shapeWork)) await this.#pace.breathe();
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
    const number = this.#found.targets.numberOf(target);
    const found = this.#found.foundTargets.get(number);
    if (found !== undefined && this.#isForTargets) return false;
    let place = places.get(host.index);
    if (place === undefined) {
      place = this.#found.extents.addPlace({ segment, host, range, hours }, directory);
      places.set(host.index, place);
    }
    return { place, hours, number, found };
  }

  /** Adds those of a shape's extents in [`first`, `end`) whose targets are wanted. @returns the work that it took */
  #addExtents(group: Group, part: Shape, first: number, end: number, targets: WantedTargets): number {
    const known = this.#found.extents.size;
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
        const place = this.#found.extents.place(target.place);
        const ranges = deletedRanges(tombstones, part, this.#found.targets.parts[number]!, expiry);
        if (ranges.some((range) => (hours & ~hoursWithin(place.host, range)) === 0)) continue;
        if (ranges.some((range) => (hours & hoursIn(place.host, range)) !== 0)) deleted = ranges;
      }
      if (this.#values !== undefined) {
        this.#values.add(part, deleted === undefined);
        continue;
      }
      if (shape < 0) shape = this.#found.shapes.numberOf(part);
      target.found ??= this.#found.hostOfTarget(number);
      this.#found.extents.add(target.found, {
        place: target.place,
        group,
        index,
        shape,
        target: number,
        deleted,
      });
    }
    return (
      (end - first) * (expiry === undefined ? 1 : shapeWork) + shapeWork * (this.#found.extents.size - known)
    );
  }
}

/** Returns the index after the groups that are loaded together with the one at `begin`. */
function endOfBatch(spans: readonly Span[], begin: number): number {
  const endMax = Math.min(spans.length, begin + groupsAtOnce.count);
  let end = begin;
  for (let bytes = 0; end < endMax && !(bytes >= groupsAtOnce.bytes); end++) bytes += spans[end]!.size;
  return end;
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
