import { copyWords } from "@mon/base/internal";
import { compareBits } from "../sample/fold.ts";
import { compareNames, compareRests, compareSeries } from "../sample/series-order.ts";
import { tag } from "../sample/tag.ts";
import { fieldEnd, isSameBytes, varintEnd } from "../sample/wire-walk.ts";
import { longHashWords, nameFieldHash, putLongHash, restHash } from "./series-hash.ts";
import { SharedTexts, spareBytes } from "./shared-texts.ts";

/** The dictionary slots of a fragment's samples. Those of a lookup share their arrays, and are valid until the next lookup in any dictionary. */
export interface SampleSlots {
  readonly dictionary: SeriesDictionary;
  readonly count: number;
  /** The slot of each sample; −1 if its series has none. */
  readonly slots: Int32Array;
  /** The bits of the values, the lower half first. */
  readonly words: Int32Array;
  /** Whether every sample has a slot and the fragment is canonical. */
  readonly isKnown: boolean;
}

/** Called with the number of a series and its last value: timestamp, the two unsigned halves of its bits, and flags. */
export type LastValueVisitor = (
  number: number,
  timestampMs: number,
  high: number,
  low: number,
  flags: number,
) => void;

/**
 * The offsets of a slot's integer fields. `name` and `rest` locate two byte strings in the shared texts: the sample's name
 * field, and its fields after the value. `follows` is 1 if the series comes after that of the previous slot in canonical order.
 */
const field = {
  name: 0,
  nameBytes: 1,
  rest: 2,
  restBytes: 3,
  hash: 4,
  follows: 5,
  number: 6,
  flags: 7,
  low: 8,
  high: 9,
} as const;
const fields = 10;

/** New series can share their byte strings with this many preceding slots. */
const recalledSlotsMax = 2_048;

const noHashes = new Int32Array(0);

let foundSlots = new Int32Array(1_024);
let foundWords = new Int32Array(2 * foundSlots.length);

/**
 * Maps the encoded series of one host to slots, and keeps their last values, in typed arrays without an object per series. It
 * serves senders whose fragments have no stable layout: Prometheus splits a scrape over requests as they fill up, and puts the
 * host's address into every series.
 *
 * A slot holds a canonical sample without its value. Samples that differ in kind or flags have a slot each. The series of a slot
 * never changes: removing series makes a new dictionary.
 */
export class SeriesDictionary {
  #size = 0;
  /** The distinct names and label lists. The series of a host repeat few of them. */
  readonly #texts = new SharedTexts();
  #slots = new Int32Array(0);
  #lastMs = new Float64Array(0);
  /** The minimum of `#lastMs`; undefined after a change. */
  #oldestMs: number | undefined;
  /** The `nameHashOf` of each slot. */
  #nameHashes = new Int32Array(0);
  /** An open-addressing hash table that holds slot + 1, or 0 if empty. It is never more than half full. */
  #table = new Int32Array(2);
  /**
   * A chained hash table of the slots by the hash of their name. A bucket holds its last slot + 1, or 0 if it is empty, and
   * `#previousOfName` holds the same for the predecessor of each slot.
   */
  #lastOfName = new Int32Array(1);
  #previousOfName = new Int32Array(0);
  /** The long hash of each slot, or zeros until it is needed. */
  #longHashes = noHashes;

  get size(): number {
    return this.#size;
  }

  /** The number of a slot's series in the catalogue's table. */
  numberAt(slot: number): number {
    return this.#slots[fields * slot + field.number]!;
  }

  /** The memory that holds the encoded series. It is replaced when series are added. */
  get texts(): DataView {
    return this.#texts.view;
  }

  /** Writes where a slot is in {@link texts}: the offset and size of its name field, and of the fields that follow its value. */
  locate(slot: number, target: Int32Array): void {
    const own = fields * slot;
    const slots = this.#slots;
    target[0] = slots[own + field.name]!;
    target[1] = slots[own + field.nameBytes]!;
    target[2] = slots[own + field.rest]!;
    target[3] = slots[own + field.restBytes]!;
  }

  /** The approximate memory use, in bytes. */
  get memoryBytes(): number {
    const slotBytes = 4 * (fields + 2 + longHashWords) + 8;
    return 2_000 + slotBytes * this.#lastMs.length + 4.5 * this.#table.length + this.#texts.bytes.length;
  }

  /** The size of a slot's sample, by default without a value. */
  sizeOf(slot: number, hasValue = false): number {
    const own = fields * slot;
    const length =
      this.#slots[own + field.nameBytes]! + (hasValue ? 9 : 0) + this.#slots[own + field.restBytes]!;
    let size = length + 2;
    for (let high = length >>> 7; high > 0; high >>>= 7) size++;
    return size;
  }

  /**
   * Writes the sample of a slot, and may overwrite up to seven bytes after it.
   *
   * @param low - the lower half of the value's bits; +0 is left out, as canonical bytes have it
   * @returns where it ends
   */
  write(slot: number, target: DataView, start: number, low = 0, high = 0): number {
    const own = fields * slot;
    const nameBytes = this.#slots[own + field.nameBytes]!;
    const restBytes = this.#slots[own + field.restBytes]!;
    const hasValue = (low | high) !== 0;
    let at = start;
    target.setUint8(at++, tag.samples);
    let length = nameBytes + (hasValue ? 9 : 0) + restBytes;
    for (; length >= 0x80; length >>>= 7) target.setUint8(at++, length | 0x80);
    target.setUint8(at++, length);
    copyWords(this.#texts.view, this.#slots[own + field.name]!, target, at, nameBytes);
    at += nameBytes;
    if (hasValue) {
      target.setUint8(at, tag.value);
      target.setInt32(at + 1, low, true);
      target.setInt32(at + 5, high, true);
      at += 9;
    }
    copyWords(this.#texts.view, this.#slots[own + field.rest]!, target, at, restBytes);
    return at + restBytes;
  }

  /**
   * Looks up the slots of a fragment's samples; the bytes may be invalid. O(bytes). A sample whose slot follows that of the
   * previous sample costs one comparison and no hashing.
   */
  find({ buffer, byteOffset, length }: Uint8Array): SampleSlots {
    const bytes = new Uint8Array(buffer, byteOffset, length);
    const view = new DataView(buffer, byteOffset, length);
    let isKnown = true;
    let count = 0;
    for (let at = 0, previousAt = 0, previous = -1; at < length; count++) {
      const end = fieldEnd(bytes, at);
      const name = varintEnd(bytes, at + 1);
      const nameEnd = fieldEnd(bytes, name);
      const hasValue = nameEnd < end && bytes[nameEnd] === tag.value;
      const rest = hasValue ? nameEnd + 9 : nameEnd;
      if (bytes[at] !== tag.samples || end > length || rest > end) return this.#found(count, false);
      if (count === foundSlots.length) growFound();
      const low = hasValue ? view.getInt32(nameEnd + 1, true) : 0;
      const high = hasValue ? view.getInt32(nameEnd + 5, true) : 0;
      foundWords[2 * count] = low;
      foundWords[2 * count + 1] = high;
      const slot = this.slotOf(view, name, nameEnd, rest, end, previous + 1);
      const isNext = slot === previous + 1;
      foundSlots[count] = slot;
      if (slot < 0 || (hasValue && (low | high) === 0)) isKnown = false;
      else if (isKnown && count > 0 && !(isNext && this.#slots[fields * slot + field.follows] === 1))
        isKnown = compareSeries(bytes, previousAt, at) < 0;
      previous = slot;
      previousAt = at;
      at = end;
    }
    return this.#found(count, isKnown);
  }

  #found(count: number, isKnown: boolean): SampleSlots {
    return { dictionary: this, count, slots: foundSlots, words: foundWords, isKnown };
  }

  /**
   * Returns the slot of a sample, or −1. The sample is given by the ranges of its name field and of the fields that follow its value.
   *
   * @param guess - a slot to compare first, or −1
   */
  slotOf(view: DataView, name: number, nameEnd: number, rest: number, end: number, guess: number): number {
    const isRight = guess >= 0 && guess < this.#size && this.#holds(guess, view, name, nameEnd, rest, end);
    return isRight ? guess : this.#search(view, name, nameEnd, rest, end);
  }

  /** Returns the canonical order of the series of two slots (R2), which is 0 if they differ only in kind or flags. */
  compare(a: number, b: number): number {
    const { bytes, view } = this.#texts;
    const slots = this.#slots;
    const first = fields * a;
    const second = fields * b;
    return (
      compareNames(bytes, view, slots[first + field.name]!, slots[second + field.name]!) ||
      compareRests(
        bytes,
        view,
        slots[first + field.rest]!,
        slots[first + field.restBytes]!,
        slots[second + field.rest]!,
        slots[second + field.restBytes]!,
      )
    );
  }

  /** Copies the long hashes of some slots to `target`, one after another. Each is computed once. */
  putLongHashes(slots: Int32Array, count: number, target: Int32Array): void {
    if (this.#longHashes.length < longHashWords * this.#size)
      this.#longHashes = grown(this.#longHashes, new Int32Array(longHashWords * this.#lastMs.length));
    const hashes = this.#longHashes;
    for (let i = 0; i < count; i++) {
      const from = longHashWords * slots[i]!;
      if (hashes[from + 2] === 0) {
        const own = fields * slots[i]!;
        const rest = this.#slots[own + field.rest]!;
        const end = rest + this.#slots[own + field.restBytes]!;
        putLongHash(this.#texts, this.#slots[own + field.name]!, rest, end, hashes, from);
      }
      target[longHashWords * i] = hashes[from]!;
      target[longHashWords * i + 1] = hashes[from + 1]!;
      target[longHashWords * i + 2] = hashes[from + 2]!;
    }
  }

  #holds(slot: number, view: DataView, name: number, nameEnd: number, rest: number, end: number): boolean {
    const slots = this.#slots;
    const texts = this.#texts.view;
    const own = fields * slot;
    return (
      slots[own + field.nameBytes] === nameEnd - name &&
      slots[own + field.restBytes] === end - rest &&
      isSameBytes(view, rest, texts, slots[own + field.rest]!, end - rest) &&
      isSameBytes(view, name, texts, slots[own + field.name]!, nameEnd - name)
    );
  }

  #search(view: DataView, name: number, nameEnd: number, rest: number, end: number): number {
    const hash = nameFieldHash(view, name, nameEnd) ^ restHash(view, rest, end);
    const table = this.#table;
    const mask = table.length - 1;
    for (let place = hash & mask; table[place] !== 0; place = (place + 1) & mask) {
      const slot = table[place]! - 1;
      if (
        this.#slots[fields * slot + field.hash] === hash &&
        this.#holds(slot, view, name, nameEnd, rest, end)
      )
        return slot;
    }
    return -1;
  }

  /**
   * Gives a slot to each sample that was found without one.
   *
   * @param bytes - the canonical fragment of the last lookup
   * @param describe - gives the number of a sample's series, and its flags
   */
  add(
    bytes: Uint8Array,
    { count, slots }: SampleSlots,
    describe: (place: number) => { readonly number: number; readonly flags: number },
  ): void {
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    this.#reserve(slots.subarray(0, count).filter((slot) => slot < 0).length);
    for (let slot = Math.max(0, this.#size - recalledSlotsMax); slot < this.#size; slot++) {
      const own = fields * slot;
      const nameHash = this.#nameHashes[slot]!;
      this.#texts.recall(this.#slots[own + field.name]!, nameHash);
      this.#texts.recall(this.#slots[own + field.rest]!, this.#slots[own + field.hash]! ^ nameHash);
    }
    for (let place = 0, at = 0; place < count; place++, at = fieldEnd(bytes, at)) {
      if (slots[place]! >= 0) continue;
      const name = varintEnd(bytes, at + 1);
      const nameEnd = fieldEnd(bytes, name);
      const end = fieldEnd(bytes, at);
      const rest = nameEnd < end && bytes[nameEnd] === tag.value ? nameEnd + 9 : nameEnd;
      const slot = this.#append(view, name, nameEnd, rest, end);
      const { number, flags } = describe(place);
      const own = fields * slot;
      this.#slots[own + field.follows] = place > 0 && slots[place - 1] === slot - 1 ? 1 : 0;
      this.#slots[own + field.number] = number;
      this.#slots[own + field.flags] = flags;
      this.#lastMs[slot] = Number.NEGATIVE_INFINITY;
      slots[place] = slot;
    }
  }

  /** Appends a slot for the name and labels of a sample. The caller has reserved the space. */
  #append(view: DataView, name: number, nameEnd: number, rest: number, end: number): number {
    const slot = this.#size++;
    this.#oldestMs = undefined;
    const own = fields * slot;
    const ofName = nameFieldHash(view, name, nameEnd);
    const ofRest = restHash(view, rest, end);
    this.#slots[own + field.name] = this.#texts.add(view, name, nameEnd - name, ofName);
    this.#slots[own + field.nameBytes] = nameEnd - name;
    this.#slots[own + field.rest] = this.#texts.add(view, rest, end - rest, ofRest);
    this.#slots[own + field.restBytes] = end - rest;
    this.#slots[own + field.hash] = ofName ^ ofRest;
    this.#nameHashes[slot] = ofName;
    this.#enter(slot);
    return slot;
  }

  #reserve(slots: number): void {
    if (this.#size + slots <= this.#lastMs.length) return;
    const capacity = this.#size + Math.max(slots, this.#size >> 2);
    this.#slots = grown(this.#slots, new Int32Array(fields * capacity));
    this.#lastMs = grown(this.#lastMs, new Float64Array(capacity));
    this.#nameHashes = grown(this.#nameHashes, new Int32Array(capacity));
    this.#previousOfName = grown(this.#previousOfName, new Int32Array(capacity));
    if (2 * capacity <= this.#table.length) return;
    this.#table = new Int32Array(2 ** Math.ceil(Math.log2(2 * capacity)));
    this.#lastOfName = new Int32Array(Math.ceil(this.#table.length / 8));
    for (let slot = 0; slot < this.#size; slot++) this.#enter(slot);
  }

  #enter(slot: number): void {
    const mask = this.#table.length - 1;
    let place = this.#slots[fields * slot + field.hash]! & mask;
    while (this.#table[place] !== 0) place = (place + 1) & mask;
    this.#table[place] = slot + 1;
    const bucket = this.#nameHashes[slot]! & (this.#lastOfName.length - 1);
    this.#previousOfName[slot] = this.#lastOfName[bucket]!;
    this.#lastOfName[bucket] = slot + 1;
  }

  /** Returns the ascending slots of a metric, and rarely of another with the same `nameHashOf`. O(slots of the metric). */
  slotsOfName(nameHash: number): number[] {
    const slots: number[] = [];
    const last = this.#lastOfName[nameHash & (this.#lastOfName.length - 1)]! - 1;
    for (let slot = last; slot >= 0; slot = this.#previousOfName[slot]! - 1)
      if (this.#nameHashes[slot] === nameHash) slots.push(slot);
    return slots.reverse();
  }

  /**
   * Discards all last values but keeps the slots, so that {@link update} accepts older values. The caller must then remove the slots
   * that got no value, with {@link since}.
   */
  clearValues(): void {
    this.#lastMs.fill(Number.NEGATIVE_INFINITY);
    this.#oldestMs = undefined;
  }

  /** Compares samples with the last values of their slots, as `compareWithLastValues` does. Samples without a slot are skipped. */
  compareWithLast(
    { count, slots, words }: SampleSlots,
    timestampMs: number,
  ): "newer" | "unknown" | "differs" {
    const own = this.#slots;
    const lastMs = this.#lastMs;
    let isOlder = false;
    for (let i = 0; i < count; i++) {
      const slot = slots[i]!;
      if (slot < 0 || timestampMs > lastMs[slot]!) continue;
      const at = fields * slot;
      if (timestampMs < lastMs[slot]!) isOlder = true;
      else if (words[2 * i] !== own[at + field.low] || words[2 * i + 1] !== own[at + field.high])
        return "differs";
    }
    return isOlder ? "unknown" : "newer";
  }

  /** Updates the last values with newer ones (R19). Every sample must have a slot. */
  update({ count, slots, words }: SampleSlots, timestampMs: number): void {
    const own = this.#slots;
    const lastMs = this.#lastMs;
    this.#oldestMs = undefined;
    for (let i = 0; i < count; i++) {
      const slot = slots[i]!;
      if (timestampMs < lastMs[slot]!) continue;
      const at = fields * slot;
      const low = words[2 * i]!;
      const high = words[2 * i + 1]!;
      const isRival = timestampMs === lastMs[slot];
      if (isRival && compareBits(high, low, 0, own[at + field.high]!, own[at + field.low]!, 0) <= 0) continue;
      lastMs[slot] = timestampMs;
      own[at + field.low] = low;
      own[at + field.high] = high;
    }
  }

  /**
   * Visits the last values of the slots in [`from`, `to`).
   *
   * @param nameHash - leaves out nearly all series that have another name, see `nameHashOf`
   */
  visit(visitor: LastValueVisitor, nameHash?: number, from = 0, to: number = this.#size): void {
    if (nameHash === undefined) for (let slot = from; slot < to; slot++) this.visitSlot(visitor, slot);
    else
      for (const slot of this.slotsOfName(nameHash))
        if (slot >= from && slot < to) this.visitSlot(visitor, slot);
  }

  /** Visits the last value of one slot. */
  visitSlot(visitor: LastValueVisitor, slot: number): void {
    const own = this.#slots;
    const at = fields * slot;
    const high = own[at + field.high]! >>> 0;
    const low = own[at + field.low]! >>> 0;
    visitor(own[at + field.number]!, this.#lastMs[slot]!, high, low, own[at + field.flags]! >>> 0);
  }

  /** The timestamp of the oldest last value. O(slots) after a change. */
  get oldestMs(): number {
    if (this.#oldestMs !== undefined) return this.#oldestMs;
    let oldestMs = Number.POSITIVE_INFINITY;
    for (let slot = 0; slot < this.#size; slot++) oldestMs = Math.min(oldestMs, this.#lastMs[slot]!);
    this.#oldestMs = oldestMs;
    return oldestMs;
  }

  /**
   * Yields the last values as canonical fragments in one new buffer. Several may have the same timestamp. O(bytes).
   *
   * @param apart - the numbers of series that share no fragment with other series; `isApart` marks their fragments
   */
  *fragments(
    apart?: ReadonlySet<number>,
  ): Generator<{ readonly timestampMs: number; readonly bytes: Uint8Array; readonly isApart?: true }> {
    const isApart = (slot: number): boolean => apart?.has(this.numberAt(slot)) === true;
    const own = this.#slots;
    let size = spareBytes;
    for (let slot = 0; slot < this.#size; slot++) size += this.sizeOf(slot, true);
    const target = new Uint8Array(size);
    const view = new DataView(target.buffer);
    for (let slot = 0, start = 0, end = 0; slot < this.#size; slot++) {
      const at = fields * slot;
      end = this.write(slot, view, end, own[at + field.low], own[at + field.high]);
      const timestampMs = this.#lastMs[slot]!;
      const goesOn = slot + 1 < this.#size && own[at + fields + field.follows] === 1;
      if (goesOn && this.#lastMs[slot + 1] === timestampMs && isApart(slot) === isApart(slot + 1)) continue;
      yield { timestampMs, bytes: target.subarray(start, end), ...(isApart(slot) && { isApart: true }) };
      start = end;
    }
  }

  /** Returns a copy without the last values before `startMs`, or this dictionary if it has none of those. O(bytes). */
  since(startMs: number): SeriesDictionary {
    return this.oldestMs < startMs ? this.#filtered((slot) => this.#lastMs[slot]! >= startMs) : this;
  }

  /** Returns a copy without the series with these numbers, or this dictionary if it has none of them. O(bytes). */
  without(numbers: ReadonlySet<number>): SeriesDictionary {
    return this.#filtered((slot) => !numbers.has(this.numberAt(slot)));
  }

  #filtered(isKept: (slot: number) => boolean): SeriesDictionary {
    const kept: number[] = [];
    for (let slot = 0; slot < this.#size; slot++) if (isKept(slot)) kept.push(slot);
    if (kept.length === this.#size) return this;
    const other = new SeriesDictionary();
    other.#reserve(kept.length);
    for (const [to, from] of kept.entries()) {
      const own = this.#slots.subarray(fields * from, fields * (from + 1));
      const [name, rest] = [own[field.name]!, own[field.rest]!];
      other.#append(this.#texts.view, name, name + own[field.nameBytes]!, rest, rest + own[field.restBytes]!);
      other.#slots.set(own.subarray(field.follows), fields * to + field.follows);
      if (kept[to - 1] !== from - 1) other.#slots[fields * to + field.follows] = 0;
      other.#lastMs[to] = this.#lastMs[from]!;
    }
    return other;
  }
}

function growFound(): void {
  foundSlots = grown(foundSlots, new Int32Array(2 * foundSlots.length));
  foundWords = grown(foundWords, new Int32Array(2 * foundWords.length));
}

function grown<T extends Int32Array | Float64Array>(from: T, to: T): T {
  to.set(from);
  return to;
}
