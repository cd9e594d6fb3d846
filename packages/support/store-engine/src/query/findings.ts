import type { TimeRange } from "@mon/store";
import { joinPlainTargets, type SeriesTarget } from "@mon/store/internal";
import type { HeadHosts, HostInHead } from "../head/entries.ts";
import type { SeriesNumbers } from "../head/head-selector.ts";
import { ByteTable } from "../segments/byte-table.ts";
import { NumberTable } from "../segments/number-table.ts";
import { ShapeNumbers } from "../segments/shape-numbers.ts";
import { compareHostIds, idHashOf, isValueOwnId, quoted, valueHashOf } from "../segments/target-keys.ts";
import { TargetTable } from "../segments/target-table.ts";
import { type FoundExtent, FoundExtents, type HostPlaces } from "./found-extents.ts";
import type { PartFilter } from "./part-filter.ts";

/** A host with matching series. The object exists only while the host is read. */
export interface FoundHost {
  readonly hostId: string;
  readonly targets: readonly number[];
  readonly extentCount: number;
  /** Its series in each generation of the head. */
  readonly heads: readonly HostInHead[];
  /** The objects of its extents, once they are made, if they are few. */
  extents: readonly FoundExtent[] | undefined;
}

/** The columns of a target. `lastHead` is the last row of `#heads` that belongs to it, plus 1. */
const ofTarget = { state: 0, lastHead: 1 } as const;
const state = { untested: 0, unwanted: 1, wanted: 2, found: 3 } as const;
/** The columns of a host's selection in one part of the head. `previous` is like `lastHead`. */
const ofHead = { part: 0, id: 1, previous: 2 } as const;

/** The approximate memory of a decoded target without its text, and of a target while the hosts are sorted. */
const decodedBytes = 150;
const sortedBytes = 16;
/** More extents of a host are made again when they are decoded, so that a batch does not keep them all. */
const keptExtentsMax = 8;
const instanceLabel = quoted("instance");

/** What a search has found so far, in the segments and in the head. It has no object for a host, a target or a series. */
export class Findings implements SeriesNumbers {
  /** What could not be read. */
  readonly missing: Set<string> = new Set();
  readonly shapes: ShapeNumbers = new ShapeNumbers();
  readonly targets: TargetTable;
  readonly extents: FoundExtents;
  /** The number of targets that have matching series. */
  size = 0;
  readonly #states: NumberTable;
  readonly #heads: NumberTable;
  readonly #parts: HeadHosts[] = [];
  readonly #hold: ((bytes: number) => void) | undefined;
  readonly #targetsMax: number;
  #heldBytes = 0;

  /** @param hold - called with the memory that the findings take */
  constructor(
    range: TimeRange,
    hold: ((bytes: number) => void) | undefined,
    targetsMax: number = Number.POSITIVE_INFINITY,
  ) {
    this.#hold = hold;
    this.#targetsMax = targetsMax;
    this.targets = new TargetTable(hold);
    this.extents = new FoundExtents(range, hold);
    this.#states = new NumberTable(Object.keys(ofTarget).length, hold);
    this.#heads = new NumberTable(Object.keys(ofHead).length, hold);
  }

  /** Whether the caller has no use for the result, so that the search can end. */
  get hasTooMany(): boolean {
    return this.size > this.#targetsMax;
  }

  /** Charges the shapes that were numbered since the last call, and some further memory. */
  readonly hold = (bytes = 0): void => {
    const heldBytes = this.shapes.memoryBytes;
    this.#hold?.(bytes + heldBytes - this.#heldBytes);
    this.#heldBytes = heldBytes;
  };

  /** Whether a target meets the conditions on its labels. Each is tested once, however many segments have it. */
  wants(target: number, filter: PartFilter): boolean {
    if (!filter.hasTargetConditions) return true;
    if (this.#stateOf(target) === state.untested)
      this.#setState(target, filter.wantsTarget(this.targets.at(target)) ? state.wanted : state.unwanted);
    return this.#stateOf(target) !== state.unwanted;
  }

  /** Whether a target has matching series. */
  has(target: number): boolean {
    return this.#stateOf(target) === state.found;
  }

  /** Records that a target has matching series. */
  readonly add = (target: number): void => {
    if (this.has(target)) return;
    this.#setState(target, state.found);
    this.size++;
  };

  /** Adds the series that a part of the head has of one host. They are listed with any one of their targets. */
  addHead(hosts: HeadHosts, id: number): void {
    if (this.#parts.at(-1) !== hosts) this.#parts.push(hosts);
    const target = hosts.visitSeries(id, this.add);
    const row = this.#heads.add();
    this.#heads.set(row, ofHead.part, this.#parts.length - 1);
    this.#heads.set(row, ofHead.id, id);
    this.#heads.set(row, ofHead.previous, this.#states.get(target, ofTarget.lastHead));
    this.#states.set(target, ofTarget.lastHead, row + 1);
  }

  /** Lists the targets that have matching series. */
  numbers(): number[] {
    const numbers = new Array<number>(this.size);
    for (let target = 0, i = 0; i < numbers.length; target++) if (this.has(target)) numbers[i++] = target;
    return numbers;
  }

  /**
   * Groups {@link numbers} by the hash of their value of `instance`, or else of their host id, and lists the groups in which two targets
   * have the same metric. The history of a sender's state has the instance of its series, but none of their metrics.
   */
  withSharedInstance(): number[] {
    const { keys } = this.targets;
    const numbers = this.numbers();
    if (numbers.length < 2) return [];
    const hashes = new Int32Array(numbers.length);
    for (let i = 0; i < hashes.length; i++)
      hashes[i] = valueHashOf(keys, numbers[i]!, instanceLabel) ?? idHashOf(keys, numbers[i]!);
    const sorted = hashes.toSorted();
    const repeated = new Set<number>();
    for (let i = 1; i < sorted.length; i++) if (sorted[i] === sorted[i - 1]) repeated.add(sorted[i]!);
    if (repeated.size === 0) return [];
    const shared = this.shapes.nameCount > 1 ? this.#withSharedMetric(numbers, hashes, repeated) : repeated;
    return numbers.filter((_, i) => shared.has(hashes[i]!));
  }

  /** Returns those of the repeated hashes for which two targets have the same metric. @param hashes - one for each target */
  #withSharedMetric(
    numbers: readonly number[],
    hashes: Int32Array,
    repeated: ReadonlySet<number>,
  ): Set<number> {
    const { shapes } = this;
    this.hold(Float64Array.BYTES_PER_ELEMENT * this.targets.size);
    const hashOf = new Float64Array(this.targets.size).fill(Number.NaN);
    for (let i = 0; i < numbers.length; i++) if (repeated.has(hashes[i]!)) hashOf[numbers[i]!] = hashes[i]!;
    const pairs = new ByteTable(this.#hold);
    const firstTargets = new NumberTable(1, this.#hold);
    const pair = new DataView(new ArrayBuffer(8));
    const shared = new Set<number>();
    const visit = (target: number, shape: number): void => {
      const hash = hashOf[target]!;
      if (Number.isNaN(hash)) return;
      pair.setInt32(0, hash, true);
      pair.setInt32(4, shapes.nameOf(shape), true);
      const number = pairs.numberOf(pair, 0, pair.byteLength);
      if (number === firstTargets.size) firstTargets.set(firstTargets.add(), 0, target);
      else if (firstTargets.get(number, 0) !== target) shared.add(hash);
    };
    for (const target of numbers) if (!Number.isNaN(hashOf[target])) this.extents.visitSeries(target, visit);
    const heads = this.#heads;
    for (let row = 0; row < heads.size; row++)
      this.#parts[heads.get(row, ofHead.part)]!.visitSeries(heads.get(row, ofHead.id), visit);
    return shared;
  }

  decodeTargets(numbers: readonly number[]): SeriesTarget[] {
    this.hold(numbers.length * this.#decodedBytes);
    return numbers.map((number) => this.#decode(number));
  }

  /** Lists the targets that have matching series, with one for each form of the plain ones. */
  joinedTargets(): SeriesTarget[] {
    const bytes = this.#decodedBytes;
    return joinPlainTargets(this.#distinctTargets(), () => this.hold(bytes));
  }

  /** Decodes only the first plain target of each form, because this runs in one turn of the event loop. */
  *#distinctTargets(): Generator<SeriesTarget> {
    const { keys } = this.targets;
    const forms = new Set<true | undefined>();
    for (const number of this.numbers()) {
      const form = isValueOwnId(keys, number, instanceLabel);
      if (form !== false && forms.has(form)) continue;
      if (form !== false) forms.add(form);
      yield this.#decode(number);
    }
  }

  get #decodedBytes(): number {
    const { keys } = this.targets;
    return decodedBytes + Math.ceil(keys.startOf(keys.size) / Math.max(1, keys.size));
  }

  #decode(number: number): SeriesTarget {
    const { name, labels } = this.targets.at(number);
    return { hostId: name, labels };
  }

  /** Yields the hosts that have matching series, in order of id. */
  *hosts(): Generator<FoundHost, void> {
    const { keys } = this.targets;
    this.hold(sortedBytes * this.size);
    // A segment lists its targets in this order, so most of them are sorted already.
    const sorted = this.numbers().sort((a, b) => compareHostIds(keys, a, b));
    for (let first = 0, end = 1; first < sorted.length; first = end++) {
      while (end < sorted.length && compareHostIds(keys, sorted[first]!, sorted[end]!) === 0) end++;
      yield this.#hostOf(end === first + 1 ? [sorted[first]!] : sorted.slice(first, end));
    }
  }

  /** Returns the extents of a host. Those in one segment share their place. */
  extentsOf(host: FoundHost): readonly FoundExtent[] {
    if (host.extents !== undefined) return host.extents;
    const extents = new Array<FoundExtent>(host.extentCount);
    const places: HostPlaces | undefined = host.targets.length > 1 ? new Map() : undefined;
    for (let i = 0, first = 0; first < extents.length; first += this.extents.countOf(host.targets[i++]!))
      this.extents.copy(host.targets[i]!, places, extents, first);
    if (extents.length <= keptExtentsMax) host.extents = extents;
    return extents;
  }

  #hostOf(targets: readonly number[]): FoundHost {
    const rows = this.#heads;
    let extentCount = 0;
    let heads = noHeads;
    for (let i = 0; i < targets.length; i++) {
      extentCount += this.extents.countOf(targets[i]!);
      for (let next = this.#states.get(targets[i]!, ofTarget.lastHead); next > 0; ) {
        const head = this.#parts[rows.get(next - 1, ofHead.part)]!.at(rows.get(next - 1, ofHead.id));
        if (heads === noHeads) heads = [head];
        else heads.push(head);
        next = rows.get(next - 1, ofHead.previous);
      }
    }
    // Older generations come first, so that the samples of a series are mostly in order.
    if (heads.length > 1) heads.reverse();
    return { hostId: this.targets.at(targets[0]!).name, targets, extentCount, heads, extents: undefined };
  }

  #stateOf(target: number): number {
    return target < this.#states.size ? this.#states.get(target, ofTarget.state) : state.untested;
  }

  #setState(target: number, value: number): void {
    while (this.#states.size <= target) this.#states.add();
    this.#states.set(target, ofTarget.state, value);
  }
}

const noHeads: HostInHead[] = [];

export function emptyHost(hostId: string): FoundHost {
  return { hostId, targets: [], extentCount: 0, heads: noHeads, extents: undefined };
}
