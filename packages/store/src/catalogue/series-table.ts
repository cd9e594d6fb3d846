import type { Condition } from "../matcher/matcher.ts";
import type { Kind, Label, Series } from "../sample/sample.ts";
import { LabelIndex, type LabelValue } from "./label-index.ts";
import { countOf, hasPosting, itemsOf, type Postings, withoutPostings, withPosting } from "./postings.ts";
import { hasInstance } from "./series-limits.ts";
import { SharedLists } from "./shared-lists.ts";
import type { InTurns, StepBudget } from "./turns.ts";

/**
 * Interns the series of all hosts: each distinct name and label set is stored once and gets a number, however many hosts have
 * it. The table also lists the hosts of each series, by host number. The numbers of removed series are reassigned only after
 * {@link SeriesTable.reuseNumbers}.
 *
 * The kind is not part of a series' identity. The table stores the kind with which the series was first seen.
 */
export class SeriesTable {
  readonly index: LabelIndex = new LabelIndex();
  /** Maps a list of ascending series numbers to the same numbers sorted by series key. */
  readonly orders: SharedLists = new SharedLists();
  /** Interns lists of series numbers in the order of their fragments. */
  readonly lists: SharedLists = new SharedLists();
  /** The series by number; undefined where a series was removed. */
  readonly #series: (Series | undefined)[] = [];
  readonly #hosts: (Postings | undefined)[] = [];
  /** Stack of free series numbers, lowest on top, and its size. */
  #free = new Int32Array(0);
  #freeCount = 0;
  #hashes = new Int32Array(16);
  /** An open-addressing hash table that holds series number + 1, or 0 if empty. It is never more than half full. */
  #slots = new Int32Array(32);
  /** Maps a hash of labels to the last new series that had them. An entry may be stale, so it is verified before use. */
  readonly #byLabels = new Int32Array(8_192);
  #size = 0;
  /** For each series number, the kinds other than the table's that the series has on some hosts, with the number of those hosts. */
  readonly #otherKinds: Map<number, Map<Kind, number>> = new Map();
  #generation = 0;
  #seriesBytes = 0;

  /** The approximate memory of the series and their index, without the lists of their hosts. */
  get memoryBytes(): number {
    return this.#seriesBytes + this.index.memoryBytes;
  }

  /** How many series there are. */
  get size(): number {
    return this.#size;
  }

  /** An exclusive upper bound on the series numbers. */
  get bound(): number {
    return this.#series.length;
  }

  /** Increases whenever the numbers of removed series become available for reuse. */
  get generation(): number {
    return this.#generation;
  }

  /** Whether the series with this number exists and has not been removed. */
  has(number: number): boolean {
    return this.#series[number] !== undefined;
  }

  /** A series' description; all hosts share the object. */
  at(number: number): Series {
    return this.#series[number]!;
  }

  /** All numbers, ascending. */
  all(): Int32Array {
    const numbers = new Int32Array(this.#size);
    let place = 0;
    for (let number = 0; number < this.#series.length; number++)
      if (this.#series[number] !== undefined) numbers[place++] = number;
    return numbers;
  }

  /** Numbers of the series that meet all conditions, ascending; undefined without conditions: all series do. */
  *select(conditions: readonly Condition[], budget: StepBudget): InTurns<Int32Array | undefined> {
    for (;;) {
      const generation = this.#generation;
      const numbers = yield* this.index.select(conditions, this, budget);
      // Retry if a trim has reassigned numbers during a pause. Trims are minutes apart, so the loop ends.
      if (this.#generation === generation) return numbers;
    }
  }

  /** The number of a series, or −1 when no host has it. O(labels). */
  find({ name, labels }: Pick<Series, "name" | "labels">): number {
    const nameValue = this.index.name(name);
    if (nameValue === undefined) return -1;
    let hash = hashed(0, nameValue);
    for (let i = 0; i < labels.length; i++) {
      const value = this.index.label(labels[i]!);
      if (value === undefined) return -1;
      hash = hashed(hash, value);
    }
    return this.#find(hash, name, labels);
  }

  #find(hash: number, name: string, labels: readonly Label[]): number {
    for (let slot = this.#home(hash); this.#slots[slot] !== 0; slot = this.#next(slot)) {
      const number = this.#slots[slot]! - 1;
      if (this.#hashes[number] === hash && isSame(this.#series[number]!, name, labels)) return number;
    }
    return -1;
  }

  /** Returns the number of a series, and assigns one if it is new. The caller must then add a host to it. */
  intern({ name, labels, kind }: Series): number {
    // This leaves no unused index entries: if one is created here, the series is new and is added to it below.
    const nameValue = this.index.ensureName(name);
    const values = labels.map((label) => this.index.ensureLabel(label));
    const hash = values.reduce(hashed, hashed(0, nameValue));
    const known = this.#find(hash, name, labels);
    if (known >= 0) return known;
    const number = this.#freeCount > 0 ? this.#free[--this.#freeCount]! : this.#series.length;
    this.#series[number] = { name: nameValue.label.value, labels: this.#listOf(values, number), kind };
    this.#hosts[number] = undefined;
    this.#size++;
    this.#seriesBytes += memoryOf(labels);
    this.#hash(number, hash);
    nameValue.add(number);
    for (const value of values) value.add(number);
    return number;
  }

  /**
   * Returns the label array for a new series. Most series of a scrape have the same labels as a recent one, and share its
   * array.
   */
  #listOf(values: readonly LabelValue[], number: number): readonly Label[] {
    const place = values.reduce(hashed, 0) & (this.#byLabels.length - 1);
    const other = this.#series[this.#byLabels[place]!]?.labels;
    if (other?.length === values.length && values.every(({ label }, i) => label === other[i])) return other;
    this.#byLabels[place] = number;
    return values.map((value) => value.label);
  }

  /** How many hosts have a series. */
  hostCount(number: number): number {
    return countOf(this.#hosts[number]!);
  }

  /** Returns the ascending numbers of the hosts that have a series. The view is valid until they change. */
  hostsOf(number: number): Int32Array {
    return itemsOf(this.#hosts[number]!);
  }

  /** The series that several hosts have, by number, each with the count of all its hosts but one. */
  sharedSeries(): Map<number, number> {
    const shared = new Map<number, number>();
    const all = this.#hosts;
    for (let number = 0; number < all.length; number++) {
      const hosts = all[number];
      if (typeof hosts === "object") shared.set(number, hosts.length - 1);
    }
    return shared;
  }

  /** The hosts that have any of some series. */
  hostsOfAny(numbers: Int32Array): Set<number> {
    const found = new Set<number>();
    const all = this.#hosts;
    let last = -1;
    for (let i = 0; i < numbers.length; i++) {
      const hosts = all[numbers[i]!];
      if (hosts === undefined) continue;
      if (typeof hosts !== "number") for (const host of itemsOf(hosts)) found.add(host);
      else if (hosts !== last) {
        found.add(hosts);
        last = hosts;
      }
    }
    return found;
  }

  hasHost(number: number, host: number): boolean {
    const hosts = this.#hosts[number];
    return hosts !== undefined && hasPosting(hosts, host);
  }

  /** @param host - does not have the series yet */
  addHost(number: number, host: number): void {
    this.#hosts[number] = withPosting(this.#hosts[number], host);
  }

  /** The smallest kind that a series has on any host. */
  smallestKind(number: number): Kind {
    const own = this.at(number).kind;
    const others = this.#otherKinds.get(number);
    if (others === undefined) return own;
    const hosts = [...others.values()].reduce((sum, count) => sum + count, 0);
    const kinds = hosts < this.hostCount(number) ? [own, ...others.keys()] : [...others.keys()];
    return kinds.sort((a, b) => a - b)[0]!;
  }

  /** Adds or subtracts a host on which a series has another kind than in the table. */
  countKind(number: number, kind: Kind, change: 1 | -1): void {
    const counts = this.#otherKinds.get(number) ?? new Map<Kind, number>();
    const count = (counts.get(kind) ?? 0) + change;
    if (count > 0) counts.set(kind, count);
    else counts.delete(kind);
    if (counts.size > 0) this.#otherKinds.set(number, counts);
    else this.#otherKinds.delete(number);
  }

  /**
   * Removes series from hosts, and deletes the series that no host has afterwards. O(removed · log lists), plus one move in
   * each affected postings list.
   *
   * @param removed - by series the hosts that lose it, all of which have it
   */
  removeHosts(removed: ReadonlyMap<number, Postings>): void {
    const orphans: number[] = [];
    for (const [number, losers] of removed) {
      this.#hosts[number] = withoutPostings(this.#hosts[number]!, losers);
      if (this.#hosts[number] === undefined) orphans.push(number);
    }
    this.index.removeAll(Int32Array.from(orphans).sort(), this);
    for (const number of orphans) {
      this.#unhash(number);
      this.#seriesBytes -= memoryOf(this.at(number).labels);
      this.#series[number] = undefined;
    }
    this.#size -= orphans.length;
  }

  /**
   * Makes the numbers of removed series available for reuse, once they outnumber the live ones. O(numbers). Code that holds
   * series numbers across a pause must check that the {@link generation} is unchanged.
   */
  reuseNumbers(): void {
    let bound = this.#series.length;
    if (bound - this.#size - this.#freeCount <= this.#size + 1_024) return;
    while (bound > 0 && this.#series[bound - 1] === undefined) bound--;
    this.#series.length = bound;
    this.#hosts.length = bound;
    this.#freeCount = bound - this.#size;
    this.#free = new Int32Array(this.#freeCount);
    for (let number = 0, place = this.#freeCount; place > 0; number++)
      if (this.#series[number] === undefined) this.#free[--place] = number;
    // Both caches are keyed by series numbers, which are about to change their meaning.
    this.orders.clear();
    this.lists.clear();
    this.#generation++;
  }

  #hash(number: number, hash: number): void {
    if (number >= this.#hashes.length) {
      const hashes = new Int32Array(2 * number);
      hashes.set(this.#hashes);
      this.#hashes = hashes;
    }
    this.#hashes[number] = hash;
    if (2 * this.#size > this.#slots.length) this.#growSlots();
    else this.#occupy(number);
  }

  #growSlots(): void {
    this.#slots = new Int32Array(2 * this.#slots.length);
    for (let number = 0; number < this.#series.length; number++)
      if (this.#series[number] !== undefined) this.#occupy(number);
  }

  #occupy(number: number): void {
    let slot = this.#home(this.#hashes[number]!);
    while (this.#slots[slot] !== 0) slot = this.#next(slot);
    this.#slots[slot] = number + 1;
  }

  /** Deletes a number from the hash table, and shifts later entries back so that their probe sequences stay unbroken. */
  #unhash(number: number): void {
    const slots = this.#slots;
    let gap = this.#home(this.#hashes[number]!);
    while (slots[gap] !== number + 1) gap = this.#next(gap);
    for (let slot = this.#next(gap); slots[slot] !== 0; slot = this.#next(slot)) {
      const home = this.#home(this.#hashes[slots[slot]! - 1]!);
      const mask = slots.length - 1;
      if (((slot - home) & mask) < ((slot - gap) & mask)) continue;
      slots[gap] = slots[slot]!;
      gap = slot;
    }
    slots[gap] = 0;
  }

  #home(hash: number): number {
    return hash & (this.#slots.length - 1);
  }

  #next(slot: number): number {
    return (slot + 1) & (this.#slots.length - 1);
  }
}

/** A series without a label `instance` is usually in a layout too, which has its text twice. */
function memoryOf(labels: readonly Label[]): number {
  return 130 + 13 * labels.length + (hasInstance({ labels }) ? 0 : 200);
}

/** Mixes a label value into the hash of a series. */
function hashed(hash: number, { symbol }: LabelValue): number {
  const mixed = Math.imul(hash ^ symbol, 0x9e3779b1);
  return mixed ^ (mixed >>> 15);
}

function isSame(series: Series, name: string, labels: readonly Label[]): boolean {
  if (series.name !== name || series.labels.length !== labels.length) return false;
  for (let i = 0; i < labels.length; i++) {
    const own = series.labels[i]!;
    if (own.name !== labels[i]!.name || own.value !== labels[i]!.value) return false;
  }
  return true;
}
