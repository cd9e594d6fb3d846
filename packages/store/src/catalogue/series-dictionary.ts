import { copySample } from "../copy-sample.ts";
import { compareBits } from "../fold.ts";
import { compareSeries } from "../series-order.ts";
import { tag } from "../tag.ts";
import { fieldEnd, isSameBytes, varintEnd } from "../wire-walk.ts";

/** The samples of a fragment as slots of a dictionary. Good until the next fragment is looked up, in any dictionary. */
export interface SampleSlots {
  readonly dictionary: SeriesDictionary;
  readonly count: number;
  /** By sample; −1 for a series that has no slot. */
  readonly slots: Int32Array;
  /** The bits of the values, the lower half first. */
  readonly words: Int32Array;
  /** Whether all have a slot, and the fragment is canonical. */
  readonly isKnown: boolean;
}

/** Called with the number of a series and its last value: instant, the two unsigned halves of its bits, and flags. */
export type LastValueVisitor = (
  number: number,
  timestampMs: number,
  high: number,
  low: number,
  flags: number,
) => void;

/** The numbers of a slot. `follows` is 1 when its series comes after that of the slot before in canonical order. */
const field = { end: 0, hash: 1, follows: 2, number: 3, flags: 4, low: 5, high: 6 } as const;
const fields = 7;

let foundSlots = new Int32Array(1_024);
let foundWords = new Int32Array(2 * foundSlots.length);

/**
 * The series of one host by their bytes, and the last value of each, without an object for any. It is for senders whose fragments
 * have no stable layout: Prometheus spreads a scrape over requests as they fill, and each scrape has its host in every series.
 *
 * A slot holds a canonical sample without its value. Samples that differ in kind or flags have a slot each.
 */
export class SeriesDictionary {
  #size = 0;
  /** The samples of all slots, one after another. */
  #bytes = new Uint8Array(0);
  #view = new DataView(this.#bytes.buffer);
  #slots = new Int32Array(0);
  #lastMs = new Float64Array(0);
  /** By slot, see {@link nameHashOf}. */
  #nameHashes = new Int32Array(0);
  /** An open-addressed hash table of slots, one added; 0 for none. Never more than half full. */
  #table = new Int32Array(2);

  get size(): number {
    return this.#size;
  }

  /** Where the sample of a slot begins in {@link SeriesDictionary.samples}; the one before ends there. */
  startOf(slot: number): number {
    return slot === 0 ? 0 : this.#slots[fields * (slot - 1) + field.end]!;
  }

  /** The samples of the slots from one to before another: a view. */
  samples(from: number, to: number): Uint8Array {
    return this.#bytes.subarray(this.startOf(from), this.startOf(to));
  }

  /** Looks up the samples of any bytes. O(bytes); a sample that follows the same one as before costs one comparison. */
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
      let slot = previous + 1;
      const isNext = slot < this.#size && this.#holds(slot, view, name, nameEnd, rest, end);
      if (!isNext) slot = this.#search(view, name, nameEnd, rest, end);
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

  #holds(slot: number, view: DataView, name: number, nameEnd: number, rest: number, end: number): boolean {
    const own = varintEnd(this.#bytes, this.startOf(slot) + 1);
    const nameBytes = nameEnd - name;
    return (
      this.#slots[fields * slot + field.end]! - own === nameBytes + end - rest &&
      isSameBytes(view, rest, this.#view, own + nameBytes, end - rest) &&
      isSameBytes(view, name, this.#view, own, nameBytes)
    );
  }

  #search(view: DataView, name: number, nameEnd: number, rest: number, end: number): number {
    const hash = hashOf(view, rest, end, hashOf(view, name, nameEnd, 0));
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
   * @param bytes - canonical, and looked up last
   * @param describe - gives the number of a sample's series, and its flags
   */
  add(
    bytes: Uint8Array,
    { count, slots }: SampleSlots,
    describe: (place: number) => { readonly number: number; readonly flags: number },
  ): void {
    let [newSlots, newBytes] = [0, 0];
    for (let place = 0, at = 0; place < count; place++) {
      const end = fieldEnd(bytes, at);
      if (slots[place]! < 0) [newSlots, newBytes] = [newSlots + 1, newBytes + end - at];
      at = end;
    }
    this.#reserve(newSlots, newBytes);
    for (let place = 0, at = 0; place < count; place++, at = fieldEnd(bytes, at)) {
      if (slots[place]! >= 0) continue;
      const slot = this.#size;
      const start = this.startOf(slot);
      const end = copySample(bytes, at, this.#bytes, start, 0, 0);
      const name = varintEnd(this.#bytes, start + 1);
      const nameEnd = fieldEnd(this.#bytes, name);
      const { number, flags } = describe(place);
      const own = fields * slot;
      this.#slots[own + field.end] = end;
      this.#slots[own + field.hash] = hashOf(this.#view, nameEnd, end, hashOf(this.#view, name, nameEnd, 0));
      this.#slots[own + field.follows] = place > 0 && slots[place - 1] === slot - 1 ? 1 : 0;
      this.#slots[own + field.number] = number;
      this.#slots[own + field.flags] = flags;
      this.#lastMs[slot] = Number.NEGATIVE_INFINITY;
      this.#nameHashes[slot] = hashOf(this.#view, varintEnd(this.#bytes, name + 1), nameEnd, 0);
      this.#enter(this.#size++);
      slots[place] = slot;
    }
  }

  #reserve(slots: number, bytes: number): void {
    const used = this.startOf(this.#size);
    if (used + bytes > this.#bytes.length) {
      this.#bytes = grown(this.#bytes, new Uint8Array(used + Math.max(bytes, used >> 2)));
      this.#view = new DataView(this.#bytes.buffer);
    }
    if (this.#size + slots <= this.#lastMs.length) return;
    const capacity = this.#size + Math.max(slots, this.#size >> 2);
    this.#slots = grown(this.#slots, new Int32Array(fields * capacity));
    this.#lastMs = grown(this.#lastMs, new Float64Array(capacity));
    this.#nameHashes = grown(this.#nameHashes, new Int32Array(capacity));
    if (2 * capacity <= this.#table.length) return;
    this.#table = new Int32Array(2 ** Math.ceil(Math.log2(2 * capacity)));
    for (let slot = 0; slot < this.#size; slot++) this.#enter(slot);
  }

  #enter(slot: number): void {
    const mask = this.#table.length - 1;
    let place = this.#slots[fields * slot + field.hash]! & mask;
    while (this.#table[place] !== 0) place = (place + 1) & mask;
    this.#table[place] = slot + 1;
  }

  /** Moves last values forward (R19). @param found - all with a slot */
  update({ count, slots, words }: SampleSlots, timestampMs: number): void {
    const own = this.#slots;
    const lastMs = this.#lastMs;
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
   * Visits the last values of slots, from one to before another.
   *
   * @param nameHash - leaves out nearly all series that have another name, see {@link nameHashOf}
   */
  visit(visitor: LastValueVisitor, nameHash?: number, from = 0, to: number = this.#size): void {
    const own = this.#slots;
    const nameHashes = this.#nameHashes;
    for (let slot = from; slot < to; slot++) {
      if (nameHash !== undefined && nameHashes[slot] !== nameHash) continue;
      const at = fields * slot;
      const high = own[at + field.high]! >>> 0;
      const low = own[at + field.low]! >>> 0;
      visitor(own[at + field.number]!, this.#lastMs[slot]!, high, low, own[at + field.flags]! >>> 0);
    }
  }

  /** The instant of the oldest last value. O(slots). */
  get oldestMs(): number {
    let oldestMs = Number.POSITIVE_INFINITY;
    for (let slot = 0; slot < this.#size; slot++) oldestMs = Math.min(oldestMs, this.#lastMs[slot]!);
    return oldestMs;
  }

  /** The last values as canonical fragments; several may have one instant. O(bytes). */
  *fragments(): Generator<{ readonly timestampMs: number; readonly bytes: Uint8Array }> {
    const own = this.#slots;
    const target = new Uint8Array(this.startOf(this.#size) + valueBytesMax * this.#size);
    for (let slot = 0, start = 0, end = 0; slot < this.#size; slot++) {
      const at = fields * slot;
      end = copySample(
        this.#bytes,
        this.startOf(slot),
        target,
        end,
        own[at + field.low]!,
        own[at + field.high]!,
      );
      const timestampMs = this.#lastMs[slot]!;
      const goesOn = slot + 1 < this.#size && own[at + fields + field.follows] === 1;
      if (goesOn && this.#lastMs[slot + 1] === timestampMs) continue;
      yield { timestampMs, bytes: target.subarray(start, end) };
      start = end;
    }
  }

  /** Another dictionary without the last values from before an instant; this one when it has none of these. O(bytes). */
  since(startMs: number): SeriesDictionary {
    if (!(this.oldestMs < startMs)) return this;
    const kept: number[] = [];
    let bytes = 0;
    for (let slot = 0; slot < this.#size; slot++) {
      if (this.#lastMs[slot]! < startMs) continue;
      kept.push(slot);
      bytes += this.startOf(slot + 1) - this.startOf(slot);
    }
    const other = new SeriesDictionary();
    other.#reserve(kept.length, bytes);
    for (const [to, from] of kept.entries()) {
      const sample = this.samples(from, from + 1);
      const start = other.startOf(to);
      other.#bytes.set(sample, start);
      for (let i = 0; i < fields; i++) other.#slots[fields * to + i] = this.#slots[fields * from + i]!;
      other.#slots[fields * to + field.end] = start + sample.length;
      if (kept[to - 1] !== from - 1) other.#slots[fields * to + field.follows] = 0;
      other.#lastMs[to] = this.#lastMs[from]!;
      other.#nameHashes[to] = this.#nameHashes[from]!;
      other.#enter(other.#size++);
    }
    return other;
  }
}

/** What a value adds to a sample: its tag, its bits, and one byte of the sample's length. */
const valueBytesMax = 10;

function growFound(): void {
  foundSlots = grown(foundSlots, new Int32Array(2 * foundSlots.length));
  foundWords = grown(foundWords, new Int32Array(2 * foundWords.length));
}

function grown<T extends Uint8Array | Int32Array | Float64Array>(from: T, to: T): T {
  to.set(from);
  return to;
}

/** The hash by which a dictionary tells the names of metrics apart. */
export function nameHashOf(name: string): number {
  const { buffer, length } = new TextEncoder().encode(name);
  return hashOf(new DataView(buffer), 0, length, 0);
}

function hashOf(view: DataView, start: number, end: number, seed: number): number {
  let hash = seed;
  for (let at = start; at < end; ) {
    const isWord = at + 4 <= end;
    hash = Math.imul(hash ^ (isWord ? view.getInt32(at, true) : view.getUint8(at)), 0x9e3779b1);
    hash ^= hash >>> 15;
    at += isWord ? 4 : 1;
  }
  return hash;
}
