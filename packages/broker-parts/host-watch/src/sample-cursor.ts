import { fieldEnd, tag, varintEnd } from "@mon/store/internal";

/** The bits of Prometheus's stale marker, which ends a series. */
const stale = { high: 0x7ff0_0000, low: 2 };
const none = new Uint8Array(0);
const utf8 = new TextDecoder();

/** Reads the samples of a fragment from its canonical bytes. Only the methods that return strings allocate. */
export class SampleCursor {
  #bytes: Uint8Array = none;
  /** The positions of the current sample's name, of what follows the name, and of the sample's end. */
  #name = 0;
  #value = 0;
  #end = 0;

  /** Begins before the first sample of a fragment. */
  open(bytes: Uint8Array): this {
    this.#bytes = bytes;
    this.#end = 0;
    return this;
  }

  /** Moves to the next sample. @returns whether there is one */
  next(): boolean {
    const bytes = this.#bytes;
    if (this.#end >= bytes.length) return false;
    const start = varintEnd(bytes, this.#end + 1);
    this.#name = varintEnd(bytes, start + 1);
    this.#value = fieldEnd(bytes, start);
    this.#end = fieldEnd(bytes, this.#end);
    return true;
  }

  /** Whether the value is +0, which canonical bytes leave out. */
  get isZero(): boolean {
    return this.#value >= this.#end || this.#bytes[this.#value] !== tag.value;
  }

  get isStale(): boolean {
    return (
      !this.isZero && this.#word(this.#value + 1) === stale.low && this.#word(this.#value + 5) === stale.high
    );
  }

  get value(): number {
    const { buffer, byteOffset } = this.#bytes;
    return this.isZero ? 0 : new DataView(buffer, byteOffset).getFloat64(this.#value + 1, true);
  }

  get firstByteOfName(): number {
    return this.#bytes[this.#name]!;
  }

  nameIs(name: Uint8Array): boolean {
    return this.#value - this.#name === name.length && this.#has(this.#name, name);
  }

  nameStartsWith(prefix: Uint8Array): boolean {
    return this.#value - this.#name >= prefix.length && this.#has(this.#name, prefix);
  }

  nameIncludes(byte: number): boolean {
    for (let at = this.#name; at < this.#value; at++) if (this.#bytes[at] === byte) return true;
    return false;
  }

  /** Whether the sample has a label. @param field - the label, as {@link labelFields} or {@link labelField} encodes it */
  hasLabel(field: Uint8Array): boolean {
    for (let at = this.#labelsStart; this.#isLabel(at); at = fieldEnd(this.#bytes, at))
      if (this.#has(at, field)) return true;
    return false;
  }

  /** Whether the sample has a label of this name, which is shorter than 128 bytes. */
  hasLabelNamed(name: Uint8Array): boolean {
    const bytes = this.#bytes;
    for (let at = this.#labelsStart; this.#isLabel(at); at = fieldEnd(bytes, at)) {
      const length = varintEnd(bytes, at + 1) + 1;
      if (bytes[length] === name.length && this.#has(length + 1, name)) return true;
    }
    return false;
  }

  /** The encoded labels of the sample. They are views of the fragment. */
  labelFields(): Uint8Array[] {
    return this.labelPositions().map((at) => this.#bytes.subarray(at, fieldEnd(this.#bytes, at)));
  }

  /** Returns the positions at which the sample's labels begin. */
  labelPositions(): number[] {
    const positions: number[] = [];
    for (let at = this.#labelsStart; this.#isLabel(at); at = fieldEnd(this.#bytes, at)) positions.push(at);
    return positions;
  }

  /** Whether the sample has the label at a position of this fragment. */
  hasLabelAt(position: number): boolean {
    const bytes = this.#bytes;
    const length = fieldEnd(bytes, position) - position;
    for (let at = this.#labelsStart; this.#isLabel(at); at = fieldEnd(bytes, at)) {
      let i = 0;
      while (i < length && bytes[at + i] === bytes[position + i]) i++;
      if (i === length) return true;
    }
    return false;
  }

  labels(): Map<string, string> {
    return new Map(this.labelFields().map((field) => decodeLabel(field)));
  }

  /** A 32-bit FNV-1a hash of the sample's name and labels. */
  seriesHash(): number {
    const bytes = this.#bytes;
    let hash = 0x811c_9dc5;
    for (let at = this.#name; at < this.#value; at++) hash = Math.imul(hash ^ bytes[at]!, 0x0100_0193);
    for (let at = this.#labelsStart; at < this.#end; at++) hash = Math.imul(hash ^ bytes[at]!, 0x0100_0193);
    return hash;
  }

  get #labelsStart(): number {
    return this.isZero ? this.#value : this.#value + 9;
  }

  #isLabel(at: number): boolean {
    return at < this.#end && this.#bytes[at] === tag.labels;
  }

  #has(at: number, wanted: Uint8Array): boolean {
    for (let i = 0; i < wanted.length; i++) if (this.#bytes[at + i] !== wanted[i]) return false;
    return true;
  }

  /** Reads four bytes, little-endian. */
  #word(at: number): number {
    const bytes = this.#bytes;
    return (bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)) >>> 0;
  }
}

/** Encodes a label of ASCII characters that is shorter than 124 bytes. */
export function labelField(name: string, value: string): Uint8Array {
  const body = [tag.labelName, name.length, ...ascii(name), tag.labelValue, value.length, ...ascii(value)];
  return Uint8Array.of(tag.labels, body.length, ...body);
}

/** Decodes the label at a position. */
export function decodeLabel(bytes: Uint8Array, position = 0): [name: string, value: string] {
  const name = varintEnd(bytes, position + 1);
  const value = fieldEnd(bytes, name);
  const end = fieldEnd(bytes, position);
  return [
    textOf(bytes, varintEnd(bytes, name + 1), value),
    value < end ? textOf(bytes, varintEnd(bytes, value + 1), end) : "",
  ];
}

/** The character codes of a string, by its length. */
const codesByLength: number[][] = [];
const shortLengthMax = 64;

/** Decodes UTF-8. A short ASCII string takes a fifth of the time of a call to the decoder. */
function textOf(bytes: Uint8Array, start: number, end: number): string {
  const length = end - start;
  if (length <= shortLengthMax) {
    codesByLength[length] ??= new Array<number>(length).fill(0);
    const codes = codesByLength[length];
    let bits = 0;
    for (let i = 0; i < length; i++) bits |= codes[i] = bytes[start + i]!;
    if (bits < 0x80) return String.fromCharCode(...codes);
  }
  return utf8.decode(bytes.subarray(start, end));
}

export function ascii(text: string): Uint8Array {
  return Uint8Array.from(text, (character) => character.charCodeAt(0));
}
