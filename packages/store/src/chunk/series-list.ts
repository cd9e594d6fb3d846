import type { ByteWriter } from "../bytes/byte-writer.ts";
import type { Kind, Label, Series } from "../sample/sample.ts";
import { ByteReader, chunkInvalid } from "./byte-reader.ts";
import { headerBytesMax } from "./format.ts";

/** An escape value: a kind of 3 or more follows as a varint. Only a newer version has such kinds, and they are preserved. */
const otherKind = 3;

/** The roles of strings. Strings with the same role are likely to share a prefix. */
const role = { name: 0, labelName: 1, labelValue: 2 } as const;
type Role = (typeof role)[keyof typeof role];

/** Writes each string once, prefix-compressed against the previous new string of its role. Repeats are written as a number. */
class TextWriter {
  readonly #out: ByteWriter;
  readonly #numbers = new Map<string, number>();
  readonly #last = ["", "", ""];
  #length = 0;

  constructor(out: ByteWriter) {
    this.#out = out;
  }

  write(text: string, as: Role): void {
    const out = this.#out;
    const number = this.#numbers.get(text);
    if (number !== undefined) {
      out.varint(number);
      return;
    }
    this.#numbers.set(text, this.#numbers.size + 1);
    this.#length += text.length;
    if (this.#length > headerBytesMax) {
      throw new RangeError(`names and labels have more than ${headerBytesMax} characters`);
    }
    const shared = sharedPrefix(this.#last[as]!, text);
    this.#last[as] = text;
    out.byte(0);
    out.varint(shared);
    const rest = text.slice(shared);
    // Assume that the length fits in one byte, and rewrite a long string.
    const start = out.length;
    out.byte(0);
    const size = out.text(rest);
    if (size < 128) out.bytes[start] = size;
    else {
      out.length = start;
      out.varint(size);
      out.text(rest);
    }
  }
}

/** Returns the length of the common prefix in UTF-16 code units, without splitting a surrogate pair. */
function sharedPrefix(a: string, b: string): number {
  const length = Math.min(a.length, b.length);
  let i = 0;
  while (i < length && a.charCodeAt(i) === b.charCodeAt(i)) i++;
  return i > 0 && (b.charCodeAt(i - 1) & 0xfc00) === 0xd800 ? i - 1 : i;
}

/** The maximum encoded size of a list that is cached. */
const keptBytesMax = 64 * 1024;

/** The list that was written last, and its encoding. */
let lastList: readonly Series[] = [];
let lastBytes: Uint8Array = new Uint8Array(0);

/**
 * Writes kinds, names and labels of series. Hosts that run the same program have the same series, so that the list
 * written last is likely to be the next one too.
 *
 * @throws {RangeError} when its texts are longer than a header may be
 */
export function writeSeriesList(out: ByteWriter, list: readonly Series[]): void {
  if (sameSeries(list, lastList)) {
    out.put(lastBytes);
    return;
  }
  const start = out.length;
  const texts = new TextWriter(out);
  for (const { name, labels, kind } of list) {
    out.varint(4 * labels.length + Math.min(kind, otherKind));
    if (kind >= otherKind) out.varint(kind);
    texts.write(name, role.name);
    for (const label of labels) {
      texts.write(label.name, role.labelName);
      texts.write(label.value, role.labelValue);
    }
  }
  if (out.length - start > keptBytesMax) return;
  lastList = list;
  lastBytes = out.slice(start);
}

function sameSeries(a: readonly Series[], b: readonly Series[]): boolean {
  return a.length === b.length && a.every((one, i) => one.kind === b[i]!.kind && isSameSeries(one, b[i]!));
}

/** Whether two series have the same name and labels. Their kinds may differ. */
export function isSameSeries(a: Series, b: Series): boolean {
  if (a === b) return true;
  const { labels } = a;
  if (labels.length !== b.labels.length || a.name !== b.name) return false;
  for (let i = 0; i < labels.length; i++)
    if (labels[i]!.value !== b.labels[i]!.value || labels[i]!.name !== b.labels[i]!.name) return false;
  return true;
}

class TextReader {
  readonly #reader: ByteReader;
  readonly #texts: string[] = [];
  readonly #last = ["", "", ""];
  #length = 0;

  constructor(reader: ByteReader) {
    this.#reader = reader;
  }

  read(as: Role): string {
    const reader = this.#reader;
    const number = reader.varint();
    if (number > 0) {
      const known = this.#texts[number - 1];
      if (known === undefined) {
        throw chunkInvalid(`the series list refers to text ${number}, but has only ${this.#texts.length}`);
      }
      return known;
    }
    const last = this.#last[as]!;
    const shared = reader.varint();
    if (shared > last.length) {
      throw chunkInvalid(`a text shares ${shared} characters with one that has only ${last.length}`);
    }
    const text = last.slice(0, shared) + reader.text(reader.varint());
    // Shared prefixes take no input bytes, so the input size does not bound the total length.
    this.#length += text.length;
    if (this.#length > headerBytesMax) {
      throw chunkInvalid(`the texts have more than ${headerBytesMax} characters`);
    }
    this.#texts.push(text);
    this.#last[as] = text;
    return text;
  }
}

/** The list read last, and what it was read from. */
let lastRead: { readonly bytes: Uint8Array; readonly list: readonly Series[] } = {
  bytes: new Uint8Array(0),
  list: [],
};

/**
 * Reads what {@link writeSeriesList} wrote, up to the end. Chunks of one host that are read one after the other are
 * likely to have the same list: they then share it.
 *
 * @throws {StoreError} STORE_CHUNK_INVALID
 */
export function readSeriesList(bytes: Uint8Array, count: number): readonly Series[] {
  if (lastRead.list.length === count && Buffer.compare(bytes, lastRead.bytes) === 0) return lastRead.list;
  const list = decodeSeriesList(bytes, count);
  // A copy: the owner of the bytes may use them for something else. (A Buffer's `slice` would not copy.)
  if (bytes.length <= keptBytesMax) lastRead = { bytes: new Uint8Array(bytes), list };
  return list;
}

function decodeSeriesList(bytes: Uint8Array, count: number): Series[] {
  const list: Series[] = [];
  const reader = new ByteReader(bytes);
  const texts = new TextReader(reader);
  for (let i = 0; i < count; i++) {
    const head = reader.varint();
    const labelCount = Math.floor(head / 4);
    const kind = head % 4 === otherKind ? reader.varint() : head % 4;
    if (kind > 0xffff_ffff || 2 * labelCount > reader.remaining) {
      throw chunkInvalid(`a series has an invalid kind (${kind}) or number of labels (${labelCount})`);
    }
    const name = texts.read(role.name);
    const labels: Label[] = [];
    for (let j = 0; j < labelCount; j++) {
      labels.push({ name: texts.read(role.labelName), value: texts.read(role.labelValue) });
    }
    list.push({ name, labels, kind: kind as Kind });
  }
  reader.assertEnd();
  return list;
}
