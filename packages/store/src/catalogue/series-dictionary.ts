import { copyWords } from "@mon/base/internal";
import { compareBits } from "../sample/fold.ts";
import { compareNames, compareRests, compareSeries } from "../sample/series-order.ts";
import { tag } from "../sample/tag.ts";
import { fieldEnd, isSameBytes, varintEnd } from "../sample/wire-walk.ts";
import { Arena, type Block, spareBytes } from "./arena.ts";
import { longHashWords, nameFieldHash, putLongHash, restHash } from "./series-hash.ts";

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
 * The offsets of a slot's integer fields. `name` and `rest` locate two byte strings in the texts: the sample's name field, and its fields
 * after the value. `follows` is 1 if the series comes after that of the previous slot in canonical order. `previousOfName` chains the
 * slots of a name bucket, as slot + 1. `longHash` has three words, which are zero until they are needed.
 */
const field = {
  name: 0,
  nameBytes: 1,
  rest: 2,
  restBytes: 3,
  hash: 4,
  nameHash: 5,
  previousOfName: 6,
  follows: 7,
  number: 8,
  flags: 9,
  low: 10,
  high: 11,
  longHash: 12,
} as const;

/** The integers that the write path notes for each slot. They are 0 in a new slot, and in a copy of the dictionary. */
export const slotNote = {
  /** The place of the series in canonical order. */
  rank: 15,
  /** What a set of rules says about the series. */
  verdict: 16,
  /** The slot that was last sent after this one, plus 1. It is negated if that was a slot of {@link SeriesDictionary.nextHostId}. */
  successor: 17,
  /** 1 if the labels of a remote write determine the host, regardless of the sender. */
  namesHost: 18,
  /** Where the series is defined in the current file of a journal. */
  definitionStart: 19,
  definitionEnd: 20,
} as const;
export type SlotNote = (typeof slotNote)[keyof typeof slotNote];

const fields = 21;

/** New series can share their byte strings with this many preceding slots. */
const recalledSlotsMax = 2_048;
/** For each hash, the offset at which a string was last seen, in any dictionary. An entry is only a hint, and is verified. */
const guesses = new Int32Array(8_192);
/** The size of the object itself. */
const objectBytes = 170;

let lastSerial = 0;

function nextSerial(): number {
  lastSerial = lastSerial === 0x7fff_ffff ? 1 : lastSerial + 1;
  return lastSerial;
}

let foundSlots = new Int32Array(1_024);
let foundWords = new Int32Array(2 * foundSlots.length);

/** The memory of dictionaries that live about equally long. */
export class DictionaryMemory {
  readonly slots: Arena = new Arena();
  readonly texts: Arena = new Arena();
}

/**
 * Maps the encoded series of one host to slots, and keeps their last values, without an object per series. It serves senders whose
 * fragments have no stable layout: Prometheus splits a scrape over requests as they fill up, and puts the host's address into every series.
 *
 * A slot holds a canonical sample without its value. Samples that differ in kind or flags have a slot each. The series of a slot
 * never changes: removing series makes a new dictionary.
 *
 * Most hosts have few series, so a dictionary has no arrays of its own, but two regions of shared memory. One has the distinct names and
 * label lists. The other has the timestamps of the last values, the fields, a hash table of the slots, and the buckets of their names.
 */
export class SeriesDictionary {
  readonly hostId: string;
  /** Identifies the dictionary among those of its host in this process. It has 31 bits, and is never 0. */
  readonly serial: number = nextSerial();
  /** The host that was last sent after this one. One is enough, because all shards of a sender get the scrapes in the same order. */
  nextHostId: string | undefined;
  /** How many of the first slots have a rank, and how often the others were compared since. */
  rankedSlots = 0;
  comparisons = 0;
  #size = 0;
  #capacity = 0;
  #block: Block;
  /** The index of the first timestamp among the block's floats, and of the first field among its integers. */
  #lastMsAt = 0;
  #fieldsAt = 0;
  /** The length of the hash table, which has open addressing, holds slot + 1 or 0, and is never more than half full. */
  #tableLength = 0;
  #texts: Block;
  #textsAt = 0;
  #textBytes = 0;
  /** The slot with the oldest last value; −1 after a change. */
  #oldest = -1;

  constructor(hostId: string, memory: DictionaryMemory = new DictionaryMemory()) {
    this.hostId = hostId;
    this.#block = memory.slots.empty;
    this.#texts = memory.texts.empty;
  }

  get size(): number {
    return this.#size;
  }

  /** The number of a slot's series in the catalogue's table. */
  numberAt(slot: number): number {
    return this.#block.ints[this.#fieldsAt + fields * slot + field.number]!;
  }

  noteAt(slot: number, note: SlotNote): number {
    return this.#block.ints[this.#fieldsAt + fields * slot + note]!;
  }

  setNote(slot: number, note: SlotNote, value: number): void {
    this.#block.ints[this.#fieldsAt + fields * slot + note] = value;
  }

  /** The memory that holds the encoded series. It may be replaced and freed when series are added or updated. */
  get texts(): DataView {
    return this.#texts.view;
  }

  /** Writes where a slot is in {@link texts}: the offset and size of its name field, and of the fields that follow its value. */
  locate(slot: number, target: Int32Array): void {
    const own = this.#fieldsAt + fields * slot;
    const { ints } = this.#block;
    target[0] = this.#textsAt + ints[own + field.name]!;
    target[1] = ints[own + field.nameBytes]!;
    target[2] = this.#textsAt + ints[own + field.rest]!;
    target[3] = ints[own + field.restBytes]!;
  }

  /** The approximate memory use, in bytes. */
  get memoryBytes(): number {
    return objectBytes + regionBytesOf(this.#capacity) + this.#textBytes;
  }

  /** Gives its memory back, once nothing will add to it or update it. It can still be read. */
  release(): void {
    this.#block.giveBack(regionBytesOf(this.#capacity));
    this.#texts.giveBack(this.#textBytes);
  }

  /** The size of a slot's sample, by default without a value. */
  sizeOf(slot: number, hasValue = false): number {
    const own = this.#fieldsAt + fields * slot;
    const { ints } = this.#block;
    const length = ints[own + field.nameBytes]! + (hasValue ? 9 : 0) + ints[own + field.restBytes]!;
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
    const own = this.#fieldsAt + fields * slot;
    const { ints } = this.#block;
    const nameBytes = ints[own + field.nameBytes]!;
    const restBytes = ints[own + field.restBytes]!;
    const hasValue = (low | high) !== 0;
    let at = start;
    target.setUint8(at++, tag.samples);
    let length = nameBytes + (hasValue ? 9 : 0) + restBytes;
    for (; length >= 0x80; length >>>= 7) target.setUint8(at++, length | 0x80);
    target.setUint8(at++, length);
    copyWords(this.#texts.view, this.#textsAt + ints[own + field.name]!, target, at, nameBytes);
    at += nameBytes;
    if (hasValue) {
      target.setUint8(at, tag.value);
      target.setInt32(at + 1, low, true);
      target.setInt32(at + 5, high, true);
      at += 9;
    }
    copyWords(this.#texts.view, this.#textsAt + ints[own + field.rest]!, target, at, restBytes);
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
      else if (isKnown && count > 0 && !(isNext && this.#follows(slot)))
        isKnown = compareSeries(bytes, previousAt, at) < 0;
      previous = slot;
      previousAt = at;
      at = end;
    }
    return this.#found(count, isKnown);
  }

  #follows(slot: number): boolean {
    return this.#block.ints[this.#fieldsAt + fields * slot + field.follows] === 1;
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
    const { ints } = this.#block;
    const base = this.#textsAt;
    const first = this.#fieldsAt + fields * a;
    const second = this.#fieldsAt + fields * b;
    return (
      compareNames(bytes, view, base + ints[first + field.name]!, base + ints[second + field.name]!) ||
      compareRests(
        bytes,
        view,
        base + ints[first + field.rest]!,
        ints[first + field.restBytes]!,
        base + ints[second + field.rest]!,
        ints[second + field.restBytes]!,
      )
    );
  }

  /** Copies the long hashes of some slots to `target`, one after another. Each is computed once. */
  putLongHashes(slots: Int32Array, count: number, target: Int32Array): void {
    const { ints } = this.#block;
    for (let i = 0; i < count; i++) {
      const own = this.#fieldsAt + fields * slots[i]!;
      const from = own + field.longHash;
      if (ints[from + 2] === 0) {
        const rest = this.#textsAt + ints[own + field.rest]!;
        const end = rest + ints[own + field.restBytes]!;
        putLongHash(this.#texts, this.#textsAt + ints[own + field.name]!, rest, end, ints, from);
      }
      target[longHashWords * i] = ints[from]!;
      target[longHashWords * i + 1] = ints[from + 1]!;
      target[longHashWords * i + 2] = ints[from + 2]!;
    }
  }

  #holds(slot: number, view: DataView, name: number, nameEnd: number, rest: number, end: number): boolean {
    const { ints } = this.#block;
    const texts = this.#texts.view;
    const own = this.#fieldsAt + fields * slot;
    return (
      ints[own + field.nameBytes] === nameEnd - name &&
      ints[own + field.restBytes] === end - rest &&
      isSameBytes(view, rest, texts, this.#textsAt + ints[own + field.rest]!, end - rest) &&
      isSameBytes(view, name, texts, this.#textsAt + ints[own + field.name]!, nameEnd - name)
    );
  }

  get #tableAt(): number {
    return this.#fieldsAt + fields * this.#capacity;
  }

  /** Returns the index of the bucket of a name, which holds its last slot + 1, or 0 if it is empty. */
  #bucketOf(nameHash: number): number {
    return this.#tableAt + this.#tableLength + (nameHash & (bucketsOf(this.#tableLength) - 1));
  }

  #search(view: DataView, name: number, nameEnd: number, rest: number, end: number): number {
    if (this.#size === 0) return -1;
    const hash = nameFieldHash(view, name, nameEnd) ^ restHash(view, rest, end);
    const { ints } = this.#block;
    const table = this.#tableAt;
    const mask = this.#tableLength - 1;
    for (let place = hash & mask; ints[table + place] !== 0; place = (place + 1) & mask) {
      const slot = ints[table + place]! - 1;
      if (
        ints[this.#fieldsAt + fields * slot + field.hash] === hash &&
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
    let added = 0;
    for (let place = 0; place < count; place++) if (slots[place]! < 0) added++;
    if (this.#size + added > this.#capacity) this.#move(this.#size + Math.max(added, this.#size >> 2));
    const { ints, floats } = this.#block;
    for (let slot = Math.max(0, this.#size - recalledSlotsMax); slot < this.#size; slot++) {
      const own = this.#fieldsAt + fields * slot;
      const nameHash = ints[own + field.nameHash]!;
      guesses[nameHash & (guesses.length - 1)] = ints[own + field.name]!;
      guesses[(ints[own + field.hash]! ^ nameHash) & (guesses.length - 1)] = ints[own + field.rest]!;
    }
    for (let place = 0, at = 0; place < count; place++, at = fieldEnd(bytes, at)) {
      if (slots[place]! >= 0) continue;
      const name = varintEnd(bytes, at + 1);
      const nameEnd = fieldEnd(bytes, name);
      const end = fieldEnd(bytes, at);
      const rest = nameEnd < end && bytes[nameEnd] === tag.value ? nameEnd + 9 : nameEnd;
      const slot = this.#append(view, name, nameEnd, rest, end);
      const { number, flags } = describe(place);
      const own = this.#fieldsAt + fields * slot;
      ints[own + field.follows] = place > 0 && slots[place - 1] === slot - 1 ? 1 : 0;
      ints[own + field.number] = number;
      ints[own + field.flags] = flags;
      floats[this.#lastMsAt + slot] = Number.NEGATIVE_INFINITY;
      slots[place] = slot;
    }
  }

  /** Appends a slot for the name and labels of a sample. The caller has reserved the space. */
  #append(view: DataView, name: number, nameEnd: number, rest: number, end: number): number {
    const slot = this.#size++;
    this.#oldest = -1;
    const own = this.#fieldsAt + fields * slot;
    const { ints } = this.#block;
    const ofName = nameFieldHash(view, name, nameEnd);
    const ofRest = restHash(view, rest, end);
    ints[own + field.name] = this.#addText(view, name, nameEnd - name, ofName);
    ints[own + field.nameBytes] = nameEnd - name;
    ints[own + field.rest] = this.#addText(view, rest, end - rest, ofRest);
    ints[own + field.restBytes] = end - rest;
    ints[own + field.hash] = ofName ^ ofRest;
    ints[own + field.nameHash] = ofName;
    this.#enter(slot);
    return slot;
  }

  /** Returns the offset of a string in the texts. One that was recently added or recalled is usually not stored again. */
  #addText(source: DataView, start: number, length: number, hash: number): number {
    const guess = guesses[hash & (guesses.length - 1)]!;
    const at = this.#textBytes;
    if (guess + length <= at && isSameBytes(source, start, this.#texts.view, this.#textsAt + guess, length))
      return guess;
    const isLast = at > 0 && this.#textsAt + at === this.#texts.end;
    if (isLast && this.#texts.take(length)) this.#textBytes += length;
    else this.#moveTexts(at + length);
    const { view } = this.#texts;
    const to = this.#textsAt + at;
    if (start + length + spareBytes <= source.byteLength) copyWords(source, start, view, to, length);
    else for (let i = 0; i < length; i++) view.setUint8(to + i, source.getUint8(start + i));
    guesses[hash & (guesses.length - 1)] = at;
    return at;
  }

  #moveTexts(size: number): void {
    const from = this.#texts;
    const to = from.arena.take(size, size >> 2);
    if (this.#textBytes > 0)
      to.bytes.set(from.bytes.subarray(this.#textsAt, this.#textsAt + this.#textBytes), to.end - size);
    from.free(this.#textBytes);
    this.#texts = to;
    this.#textsAt = to.end - size;
    this.#textBytes = size;
  }

  /** Moves the slots to a new region. */
  #move(capacity: number): void {
    const from = this.#block;
    const size = this.#size;
    const to = from.arena.take(regionBytesOf(capacity));
    const lastMsAt = (to.end - regionBytesOf(capacity)) / 8;
    const fieldsAt = 2 * (lastMsAt + capacity);
    if (size > 0) {
      to.floats.set(from.floats.subarray(this.#lastMsAt, this.#lastMsAt + size), lastMsAt);
      to.ints.set(from.ints.subarray(this.#fieldsAt, this.#fieldsAt + fields * size), fieldsAt);
    }
    from.free(regionBytesOf(this.#capacity));
    this.#block = to;
    this.#capacity = capacity;
    // The division has made a double of each, which a field would keep in a box.
    this.#lastMsAt = lastMsAt | 0;
    this.#fieldsAt = fieldsAt | 0;
    this.#tableLength = tableLengthOf(capacity);
    for (let slot = 0; slot < size; slot++) this.#enter(slot);
  }

  #enter(slot: number): void {
    const { ints } = this.#block;
    const own = this.#fieldsAt + fields * slot;
    const table = this.#tableAt;
    const mask = this.#tableLength - 1;
    let place = ints[own + field.hash]! & mask;
    while (ints[table + place] !== 0) place = (place + 1) & mask;
    ints[table + place] = slot + 1;
    const bucket = this.#bucketOf(ints[own + field.nameHash]!);
    ints[own + field.previousOfName] = ints[bucket]!;
    ints[bucket] = slot + 1;
  }

  /** Returns the ascending slots of a metric, and rarely of another with the same `nameHashOf`. O(slots of the metric). */
  slotsOfName(nameHash: number): number[] {
    const slots: number[] = [];
    const { ints } = this.#block;
    for (let slot = this.#size === 0 ? -1 : ints[this.#bucketOf(nameHash)]! - 1; slot >= 0; ) {
      const own = this.#fieldsAt + fields * slot;
      if (ints[own + field.nameHash] === nameHash) slots.push(slot);
      slot = ints[own + field.previousOfName]! - 1;
    }
    return slots.reverse();
  }

  /** Compares samples with the last values of their slots, as `compareWithLastValues` does. Samples without a slot are skipped. */
  compareWithLast(
    { count, slots, words }: SampleSlots,
    timestampMs: number,
  ): "newer" | "unknown" | "differs" {
    const { ints, floats } = this.#block;
    let isOlder = false;
    for (let i = 0; i < count; i++) {
      const slot = slots[i]!;
      if (slot < 0 || timestampMs > floats[this.#lastMsAt + slot]!) continue;
      const at = this.#fieldsAt + fields * slot;
      if (timestampMs < floats[this.#lastMsAt + slot]!) isOlder = true;
      else if (words[2 * i] !== ints[at + field.low] || words[2 * i + 1] !== ints[at + field.high])
        return "differs";
    }
    return isOlder ? "unknown" : "newer";
  }

  /** Updates the last values with newer ones (R19). Every sample must have a slot. */
  update({ count, slots, words }: SampleSlots, timestampMs: number): void {
    this.compact();
    const { ints, floats } = this.#block;
    const lastMsAt = this.#lastMsAt;
    const fieldsAt = this.#fieldsAt;
    this.#oldest = -1;
    for (let i = 0; i < count; i++) {
      const slot = slots[i]!;
      const lastMs = floats[lastMsAt + slot]!;
      if (timestampMs < lastMs) continue;
      const at = fieldsAt + fields * slot;
      const low = words[2 * i]!;
      const high = words[2 * i + 1]!;
      const isRival = timestampMs === lastMs;
      if (isRival && compareBits(high, low, 0, ints[at + field.high]!, ints[at + field.low]!, 0) <= 0)
        continue;
      floats[lastMsAt + slot] = timestampMs;
      ints[at + field.low] = low;
      ints[at + field.high] = high;
    }
  }

  /** Leaves the blocks of memory that most other dictionaries have left. */
  compact(): void {
    if (this.#block.isSparse) this.#move(this.#capacity);
    if (this.#texts.isSparse) this.#moveTexts(this.#textBytes);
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
    const { ints } = this.#block;
    const at = this.#fieldsAt + fields * slot;
    const high = ints[at + field.high]! >>> 0;
    const low = ints[at + field.low]! >>> 0;
    visitor(ints[at + field.number]!, this.#lastMsOf(slot), high, low, ints[at + field.flags]! >>> 0);
  }

  #lastMsOf(slot: number): number {
    return this.#block.floats[this.#lastMsAt + slot]!;
  }

  /** The timestamp of the oldest last value. O(slots) after a change. */
  get oldestMs(): number {
    if (this.#size === 0) return Number.POSITIVE_INFINITY;
    if (this.#oldest < 0) {
      let oldest = 0;
      for (let slot = 1; slot < this.#size; slot++)
        if (this.#lastMsOf(slot) < this.#lastMsOf(oldest)) oldest = slot;
      this.#oldest = oldest;
    }
    return this.#lastMsOf(this.#oldest);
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
    let size = spareBytes;
    for (let slot = 0; slot < this.#size; slot++) size += this.sizeOf(slot, true);
    const { buffer, byteOffset } = Buffer.allocUnsafe(size);
    const view = new DataView(buffer, byteOffset, size);
    for (let slot = 0, start = 0, end = 0; slot < this.#size; slot++) {
      const { ints } = this.#block;
      const at = this.#fieldsAt + fields * slot;
      end = this.write(slot, view, end, ints[at + field.low], ints[at + field.high]);
      const timestampMs = this.#lastMsOf(slot);
      const goesOn = slot + 1 < this.#size && this.#follows(slot + 1);
      if (goesOn && this.#lastMsOf(slot + 1) === timestampMs && isApart(slot) === isApart(slot + 1)) continue;
      const bytes = new Uint8Array(buffer, byteOffset + start, end - start);
      yield isApart(slot) ? { timestampMs, bytes, isApart: true } : { timestampMs, bytes };
      start = end;
    }
  }

  /** Returns a copy without the last values before `startMs`, or this dictionary if it has none of those. O(bytes). */
  since(startMs: number): SeriesDictionary {
    return this.oldestMs < startMs ? this.#filtered((slot) => this.#lastMsOf(slot) >= startMs) : this;
  }

  /** Returns a copy without the series with these numbers, or this dictionary if it has none of them. O(bytes). */
  without(numbers: ReadonlySet<number>): SeriesDictionary {
    return this.#filtered((slot) => !numbers.has(this.numberAt(slot)));
  }

  #filtered(isKept: (slot: number) => boolean): SeriesDictionary {
    const kept: number[] = [];
    for (let slot = 0; slot < this.#size; slot++) if (isKept(slot)) kept.push(slot);
    if (kept.length === this.#size) return this;
    const other = new SeriesDictionary(this.hostId, { slots: this.#block.arena, texts: this.#texts.arena });
    other.#move(kept.length);
    const { ints, floats } = other.#block;
    for (const [to, from] of kept.entries()) {
      const at = this.#fieldsAt + fields * from;
      const own = this.#block.ints.subarray(at, at + field.longHash);
      const [name, rest] = [this.#textsAt + own[field.name]!, this.#textsAt + own[field.rest]!];
      other.#append(this.#texts.view, name, name + own[field.nameBytes]!, rest, rest + own[field.restBytes]!);
      ints.set(own.subarray(field.follows), other.#fieldsAt + fields * to + field.follows);
      if (kept[to - 1] !== from - 1) ints[other.#fieldsAt + fields * to + field.follows] = 0;
      floats[other.#lastMsAt + to] = this.#lastMsOf(from);
    }
    return other;
  }
}

/** Returns the least power of two that is at least twice the capacity. */
function tableLengthOf(capacity: number): number {
  return capacity === 0 ? 0 : 1 << (32 - Math.clz32(2 * capacity - 1));
}

function bucketsOf(tableLength: number): number {
  return (tableLength + 7) >> 3;
}

/** Returns the size of the region for some slots, which is a multiple of eight. */
function regionBytesOf(capacity: number): number {
  const tableLength = tableLengthOf(capacity);
  return 8 * (capacity + ((fields * capacity + tableLength + bucketsOf(tableLength) + 1) >> 1));
}

function growFound(): void {
  foundSlots = grown(foundSlots, new Int32Array(2 * foundSlots.length));
  foundWords = grown(foundWords, new Int32Array(2 * foundWords.length));
}

function grown(from: Int32Array, to: Int32Array<ArrayBuffer>): Int32Array<ArrayBuffer> {
  to.set(from);
  return to;
}
