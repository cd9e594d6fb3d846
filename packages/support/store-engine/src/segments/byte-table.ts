import { isSameBytes } from "@mon/store/internal";

/** Numbers distinct byte strings from 0, in the order in which they are first seen. It creates no object for a string. */
export class ByteTable {
  size = 0;
  /** The strings, one after another. Both are replaced when they grow. */
  bytes: Uint8Array<ArrayBuffer> = new Uint8Array(256);
  view: DataView = new DataView(this.bytes.buffer);
  /** The offset of each string, followed by the end of the last. */
  #starts = new Uint32Array(16);
  #hashes = new Int32Array(16);
  /** An open-addressing hash table that holds number + 1, or 0 if empty. It is never more than half full. */
  #slots = new Int32Array(32);

  readonly #hold: ((bytes: number) => void) | undefined;

  /** @param hold - called before the table grows */
  constructor(hold?: (bytes: number) => void) {
    this.#hold = hold;
  }

  get memoryBytes(): number {
    return this.bytes.length + 4 * this.#starts.byteLength;
  }

  /** Returns the offset of a string in {@link bytes}. It ends where the next number starts. */
  startOf(number: number): number {
    return this.#starts[number]!;
  }

  /** Returns the number of the string in [`start`, `end`), and adds the string if it is new. */
  numberOf(source: DataView, start: number, end: number): number {
    const hash = hashOf(source, start, end);
    const mask = this.#slots.length - 1;
    for (let slot = hash & mask; this.#slots[slot] !== 0; slot = (slot + 1) & mask) {
      const number = this.#slots[slot]! - 1;
      if (this.#hashes[number] === hash && this.endAt(number, source, start, end) === end) return number;
    }
    return this.#add(source, start, end, hash);
  }

  /** Returns the end of a known string if the source has it at `start`, and otherwise −1. */
  endAt(number: number, source: DataView, start: number, limit: number): number {
    const own = this.#starts[number]!;
    const length = this.#starts[number + 1]! - own;
    return start + length <= limit && isSameBytes(source, start, this.view, own, length)
      ? start + length
      : -1;
  }

  #add(source: DataView, start: number, end: number, hash: number): number {
    if (this.size + 1 === this.#starts.length) this.#growNumbers();
    const number = this.size++;
    const at = this.#starts[number]!;
    const length = end - start;
    if (at + length > this.bytes.length) {
      const capacity = Math.ceil(1.5 * (at + length));
      this.#hold?.(capacity - this.bytes.length);
      const larger = new Uint8Array(capacity);
      larger.set(this.bytes);
      this.bytes = larger;
      this.view = new DataView(larger.buffer);
    }
    const { view } = this;
    let i = 0;
    for (; i + 4 <= length; i += 4) view.setInt32(at + i, source.getInt32(start + i, true), true);
    for (; i < length; i++) view.setUint8(at + i, source.getUint8(start + i));
    this.#starts[number + 1] = at + length;
    this.#hashes[number] = hash;
    this.#enter(number);
    return number;
  }

  #growNumbers(): void {
    this.#hold?.(4 * this.#starts.byteLength);
    this.#starts = new Uint32Array(this.#starts.buffer.transfer(2 * this.#starts.byteLength));
    this.#hashes = new Int32Array(this.#hashes.buffer.transfer(this.#starts.byteLength));
    this.#slots = new Int32Array(2 * this.#starts.length);
    for (let number = 0; number < this.size; number++) this.#enter(number);
  }

  #enter(number: number): void {
    const mask = this.#slots.length - 1;
    let slot = this.#hashes[number]! & mask;
    while (this.#slots[slot] !== 0) slot = (slot + 1) & mask;
    this.#slots[slot] = number + 1;
  }
}

export function hashOf(view: DataView, start: number, end: number): number {
  let hash = end - start;
  for (let at = start; at < end; ) {
    const isWord = at + 4 <= end;
    hash = Math.imul(hash ^ (isWord ? view.getInt32(at, true) : view.getUint8(at)), 0x9e3779b1);
    hash ^= hash >>> 15;
    at += isWord ? 4 : 1;
  }
  return hash;
}
