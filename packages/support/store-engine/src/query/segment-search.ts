import { StoreError, type TimeRange } from "@mon/store";
import type { Span } from "../segments/format.ts";
import { type SegmentHost, targetsOf } from "../segments/host-list.ts";
import { Directory, type Group, type TargetDirectory } from "../segments/segment-index.ts";
import type { Segment } from "../segments/segment-list.ts";
import type { SeriesPart, Shape } from "../segments/series-parts.ts";
import { deletedRanges } from "../segments/tombstone.ts";
import { hoursIn, hoursOfAnyHost, hoursWithin, visibleHours } from "../segments/visibility.ts";
import type { Findings } from "./findings.ts";
import type { ShapeCollector } from "./label-values.ts";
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
  /** Collects the values or the names of labels instead of the series. */
  readonly values: ShapeCollector | undefined;
}

/** A query holds 36 bytes for each extent that it has found. */
const extentsMax = 8_000_000;
/** The indexes of groups are loaded and decoded together until they reach one of these sizes. */
const groupsAtOnce = { count: 32, bytes: 64 * 1024 } as const;
/** The extents that are examined between two checks of the work. Each may run a regular expression on its target. */
const extentsAtOnce = 256;

/** Up to this many listed hosts are always looked up. */
const lookedUpHostsMin = 1_024;
/** The number of decoded targets that the search of a segment keeps. */
const decodedMax = 16_384;

/**
 * The columns of {@link WantedTargets.rows}. `target` is the target's number in the search plus 1, or {@link unwanted}. The targets of
 * a host share a place, whose number plus 1 is in `hostPlace` of the first.
 */
const column = { target: 0, hours: 1, place: 2, hostPlace: 3 } as const;
const columns = 4;
const unwanted = -1;
/** Stands for a shape that the search does not look at. */
const anyShape: Shape = { name: "", labels: [] };

/** Finds the extents of a selector's series in segments. */
export class SegmentSearch {
  readonly #filter: PartFilter;
  readonly #range: TimeRange;
  readonly #pace: Pace;
  readonly #found: Findings;
  readonly #values: ShapeCollector | undefined;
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
      if (this.#found.hasTooMany) return;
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
    if (labels === undefined || (this.#filter.ignoresLabelsOf(labels) && values === undefined))
      return undefined;
    const shapes = new ShapeCandidates(file, labels, groups, this.#pace);
    await shapes.narrow(this.#filter);
    if (values !== undefined) await values.narrow(shapes, undefined);
    return shapes;
  }

  /** Loads a group only if it has a shape whose value is still not confirmed. */
  async #addValues(
    directory: Directory,
    groups: readonly number[],
    targets: WantedTargets,
    shapes: ShapeCandidates,
  ): Promise<void> {
    const values = this.#values!;
    for (const group of groups) {
      if (!shapes.hasAnyIn(group)) continue;
      const known = values.confirmed.length;
      await this.#addGroups([directory.groups[group]!], targets, undefined, (_, shape) =>
        shapes.has(group, shape),
      );
      await values.narrow(shapes, known);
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
    const isHidden = segment.tombstones.length > 0 || segment.expiry !== undefined;
    const labels = directory instanceof Directory ? directory.labels : undefined;
    const takesAll = this.#filter.takesAllShapesOf(labels) && this.#values === undefined && !isHidden;
    const skipsShapes = this.#isForTargets && takesAll && labels !== undefined;
    for (let begin = 0, next = 0; begin < spans.length && !this.#found.hasTooMany; begin = next) {
      next = endOfBatch(spans, begin);
      const some = spans.slice(begin, next);
      const groups = skipsShapes
        ? await file.groupsWithoutShapes(some)
        : candidates
          ? await file.groupsOf(directory, some, candidates)
          : await file.groups(some);
      for (const [offset, group] of groups.entries()) {
        if (group === undefined) this.#found.missing.add(segment.noteDamagedFileBlock());
        for (let index = 0; group !== undefined && index < group.shapeCount; index++) {
          if (this.#pace.isSpent(1)) await this.#pace.breathe();
          if (mayMatch !== undefined && !mayMatch(begin + offset, index)) continue;
          const end = group.firstExtentFrom(index, targets.end);
          let from = group.firstExtentFrom(index, targets.first);
          while (from < end && !this.#mayWant(group, from, hours, targets)) from++;
          const shape = from >= end ? undefined : takesAll ? anyShape : this.#wantedShape(group, index);
          for (; shape !== undefined && from < end; from += extentsAtOnce) {
            const work = this.#addExtents(
              group,
              index,
              shape,
              from,
              Math.min(from + extentsAtOnce, end),
              targets,
            );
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
  #mayWant(group: Group, extent: number, hours: number, { rows, first }: WantedTargets): boolean {
    const state = rows[columns * (group.targets[extent]! - first) + column.target]!;
    if (state === unwanted || (this.#isForTargets && state > 0 && this.#found.has(state - 1))) return false;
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
    const rows = new Int32Array(columns * (end - first));
    const wanted: WantedTargets = { segment, directory, first, end, rows, decoded: [] };
    if (candidates === undefined) return wanted;
    for (let at = column.target; at < rows.length; at += columns) rows[at] = unwanted;
    let isAnyWanted = false;
    for (const index of candidates) {
      if (this.#testTarget(wanted, index) !== unwanted) isAnyWanted = true;
      if (this.#pace.isSpent(shapeWork)) await this.#pace.breathe();
    }
    return isAnyWanted ? wanted : undefined;
  }

  /** Fills the row of a target. It is wanted if it matches and has visible hours in the range. @returns its column `target` */
  #testTarget({ segment, directory, first, rows }: WantedTargets, index: number): number {
    const found = this.#found;
    const at = columns * (index - first);
    rows[at + column.target] = unwanted;
    const host = directory.hosts.ofTarget(index);
    if (host === undefined) return unwanted;
    const hours = visibleHours(host, segment) & hoursIn(host, this.#range);
    if (hours === 0 || !this.#filter.wantsHost(host.hostId)) return unwanted;
    const number = directory.targets.numberIn(found.targets, index);
    if (!found.wants(number, this.#filter) || (this.#isForTargets && found.has(number))) return unwanted;
    const ofHost = columns * Math.max(0, host.firstTarget - first) + column.hostPlace;
    if (rows[ofHost] === 0 && !this.#isForTargets && this.#values === undefined)
      rows[ofHost] = 1 + found.extents.addPlace(segment, host, hours, directory);
    rows[at + column.place] = rows[ofHost]! - 1;
    rows[at + column.hours] = hours;
    rows[at + column.target] = number + 1;
    return number + 1;
  }

  /** Adds those of a shape's extents in [`first`, `end`) whose targets are wanted. @returns the work that it took */
  #addExtents(
    group: Group,
    shapeIndex: number,
    part: Shape,
    first: number,
    end: number,
    targets: WantedTargets,
  ): number {
    const known = this.#found.extents.size;
    const { rows } = targets;
    const { tombstones, expiry } = targets.segment;
    let shape = -1;
    for (let index = first; index < end; index++) {
      const offset = group.targets[index]! - targets.first;
      const at = columns * offset;
      const state = rows[at + column.target] || this.#testTarget(targets, group.targets[index]!);
      const number = state - 1;
      if (state === unwanted || (this.#isForTargets && this.#found.has(number))) continue;
      const hours = rows[at + column.hours]! & group.hours[index]!;
      if (hours === 0) continue;
      let deleted: readonly TimeRange[] | undefined;
      if (tombstones.length > 0 || expiry !== undefined) {
        const { host, target } = decodedAt(targets, offset);
        const ranges = deletedRanges(tombstones, part, target, expiry);
        if (ranges.some((range) => (hours & ~hoursWithin(host, range)) === 0)) continue;
        if (ranges.some((range) => (hours & hoursIn(host, range)) !== 0)) deleted = ranges;
      }
      if (this.#values !== undefined) {
        this.#values.add(part, deleted === undefined);
        continue;
      }
      this.#found.add(number);
      if (this.#isForTargets) continue;
      if (shape < 0) shape = this.#found.shapes.numberIn(group.shapes, shapeIndex);
      this.#found.extents.add({
        place: rows[at + column.place]!,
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
  if (hostIds === undefined)
    return targetValues && directory.targets.withValues(targetValues.label, targetValues.values);
  // Testing each target costs less than looking up most of the hosts.
  if (hostIds.size > lookedUpHostsMin && 4 * hostIds.size > directory.hosts.size) return undefined;
  return [...hostIds]
    .flatMap((hostId) => directory.hosts.get(hostId) ?? [])
    .flatMap(targetsOf)
    .sort((a, b) => a - b);
}

/** Returns a target with its host, for the test against deletes. */
function decodedAt({ directory, first, end, decoded }: WantedTargets, offset: number): DecodedTarget {
  if (decoded.length === 0) decoded.length = Math.min(end - first, decodedMax);
  const index = first + offset;
  let known = decoded[offset % decodedMax];
  if (known?.index !== index) {
    known = { index, host: directory.hosts.ofTarget(index)!, target: directory.targets.at(index) };
    decoded[offset % decodedMax] = known;
  }
  return known;
}

/** The targets of a segment, from the first that may match to the last. */
interface WantedTargets {
  readonly segment: Segment;
  readonly directory: TargetDirectory;
  readonly first: number;
  readonly end: number;
  /**
   * A target is tested when the first extent refers to it, and its row has zeros until then. Where hosts come and go, most targets
   * have only the series of alerts and of the hosts' history, which other queries never reach.
   */
  readonly rows: Int32Array;
  readonly decoded: (DecodedTarget | undefined)[];
}

interface DecodedTarget {
  readonly index: number;
  readonly host: SegmentHost;
  readonly target: SeriesPart;
}
