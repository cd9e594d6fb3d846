import { metadataBytesMax, sentBytesField } from "./metadata-limit.ts";

/** Reads something byte by byte. */
type Reading<Result> = Generator<void, Result, number>;

/** HPACK's table of 4 KiB holds no more fields, and no more bytes even if each character has Huffman's longest code. */
const tableFields = 128;
const tableBytes = 16_384;
/** Short values are kept up to a total, since the answer depends on some, such as `content-type`. */
const shortBytesMax = 256;
const shortTotalMax = 8_192;
/** What Node's parser takes: a frame and eight more, less some room. */
const keptBytesMax = 131_072;

/** Gathers the header block of a call. One that is too large to be served is shortened while it arrives, and marked for its refusal. */
export class HeaderBlock {
  #sentBytes = 0;
  /** As it was sent, until it is too large. */
  readonly #parts: Uint8Array[] = [];
  #shortened: ShortenedFields | undefined;

  /** @throws {RangeError} when it has more fields than can be kept, or a malformed one */
  add(bytes: Uint8Array): void {
    this.#sentBytes += bytes.length;
    this.#parts.push(new Uint8Array(bytes));
    if (this.#sentBytes <= metadataBytesMax) return;
    this.#shortened ??= new ShortenedFields();
    for (const part of this.#parts.splice(0)) this.#shortened.add(part);
  }

  /** The block to be served. @throws {RangeError} when it ends within a field */
  end(): Buffer {
    if (this.#shortened === undefined) return Buffer.concat(this.#parts);
    const texts = [sentBytesField, String(this.#sentBytes)];
    const mark = `\0${texts.map((text) => String.fromCharCode(text.length) + text).join("")}`;
    return Buffer.concat([this.#shortened.end(), Buffer.from(mark)]);
  }
}

/**
 * Fields in HPACK without most of their values.
 *
 * Later calls of the connection refer to the fields that these add to the table. So all fields stay in their order, and of those for
 * the table only values are emptied that the sender's table no longer has. The receiver's table then keeps more old fields than the
 * sender's, which changes no index.
 *
 * @see RFC 7541, §4 and §6
 */
class ShortenedFields {
  readonly #kept = new Uint8Array(keptBytesMax);
  #length = 0;
  #shortBytes = 0;
  /** Where the values stand that may still be in the sender's table. */
  readonly #recent: { start: number; readonly bytes: number }[] = [];
  #recentBytes = 0;
  #isBetweenFields = true;
  readonly #reading = this.#readFields();

  constructor() {
    this.#reading.next(0);
  }

  add(bytes: Uint8Array): void {
    for (const byte of bytes) this.#reading.next(byte);
  }

  end(): Uint8Array {
    if (!this.#isBetweenFields) throw new RangeError("the header block ends within a field");
    return this.#kept.subarray(0, this.#length);
  }

  *#readFields(): Reading<never> {
    for (;;) {
      this.#isBetweenFields = true;
      const first = yield;
      this.#isBetweenFields = false;
      const addsToTable = first >> 6 === 1;
      const hasValue = addsToTable || first < 0x20;
      const index = yield* this.#readInteger(first, first >= 0x80 ? 7 : addsToTable ? 6 : hasValue ? 4 : 5);
      if (!hasValue) continue;
      if (index === 0) yield* this.#readText();
      const start = this.#length;
      yield* this.#readText();
      this.#shorten(start, addsToTable);
    }
  }

  /** Reads an integer that begins in the low bits of a byte. */
  *#readInteger(first: number, bits: number): Reading<number> {
    this.#put(first);
    const most = 2 ** bits - 1;
    let value = first & most;
    for (let shift = 0, hasMore = value === most; hasMore; shift += 7) {
      if (shift > 21) throw new RangeError("an integer of the header block is too long");
      const byte = yield;
      this.#put(byte);
      value += (byte & 0x7f) << shift;
      hasMore = byte >= 0x80;
    }
    return value;
  }

  /** Reads a name or a value. One that is too long for the table becomes `x`. */
  *#readText(): Reading<void> {
    const start = this.#length;
    const length = yield* this.#readInteger(yield, 7);
    if (length <= tableBytes) {
      for (let i = 0; i < length; i++) this.#put(yield);
      return;
    }
    for (let i = 0; i < length; i++) yield;
    this.#length = start;
    this.#put(1);
    this.#put(0x78);
  }

  #put(byte: number): void {
    if (this.#length === keptBytesMax) throw new RangeError("the header block has too many fields");
    this.#kept[this.#length++] = byte;
  }

  /** Decides on the last value, which begins at `start`. */
  #shorten(start: number, addsToTable: boolean): void {
    const bytes = this.#length - start;
    if (bytes <= shortBytesMax && this.#shortBytes < shortTotalMax) this.#shortBytes += bytes;
    else if (!addsToTable) this.#empty(start, bytes);
    else {
      const recent = this.#recent;
      recent.push({ start, bytes });
      this.#recentBytes += bytes;
      while (recent.length > tableFields || this.#recentBytes - recent[0]!.bytes > tableBytes) {
        const oldest = recent.shift()!;
        this.#recentBytes -= oldest.bytes;
        this.#empty(oldest.start, oldest.bytes);
        for (const later of recent) later.start -= oldest.bytes - 1;
      }
    }
  }

  #empty(start: number, bytes: number): void {
    this.#kept[start] = 0;
    this.#kept.copyWithin(start + 1, start + bytes, this.#length);
    this.#length -= bytes - 1;
  }
}
