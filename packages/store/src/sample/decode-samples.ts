import { StoreError } from "../errors.ts";
import type { Kind, Label, Sample } from "./sample.ts";
import { compareRuns, compareSeries } from "./series-order.ts";
import { tag } from "./tag.ts";
import { varintEnd } from "./wire-walk.ts";

const textDecoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/**
 * Decodes a fragment's samples. It accepts only canonical bytes, so `encodeSamples` turns the result into the same bytes
 * again. For many fragments of one host use `SampleReader`, which allocates nothing for series that it has seen.
 *
 * @throws {StoreError} STORE_FRAGMENT_INVALID
 */
export function decodeSamples(bytes: Uint8Array): Sample[] {
  const samples: Sample[] = [];
  for (let start = 0, previous = 0; start < bytes.length; previous = start, start = position) {
    position = start;
    if (bytes[position++] !== tag.samples) throw invalid(start);
    const end = readLength(bytes, bytes.length);
    const body = position;
    samples.push(readSample(bytes, end, samples[samples.length - 1]));
    if (start > 0 && compareSeries(bytes, previous, start) >= 0) throw invalid(body);
  }
  return samples;
}

/** The read position of the functions below. It is shared because returning it would allocate an object for each field. */
let position = 0;
const bits = new DataView(new ArrayBuffer(8));

function readSample(bytes: Uint8Array, end: number, previous: Sample | undefined): Sample {
  const name = readText(bytes, end, tag.name);
  if (name === "") throw invalid(position);
  let value = 0;
  if (position < end && bytes[position] === tag.value) {
    if (position + 9 > end) throw invalid(position);
    for (let i = 0; i < 8; i++) bits.setUint8(i, bytes[position + 1 + i]!);
    value = bits.getFloat64(0, true);
    // Canonical bytes leave +0 out.
    if (Object.is(value, 0)) throw invalid(position);
    position += 9;
  }
  const labels = readLabels(bytes, end, previous?.labels);
  // Intake validates kinds. Any kind is accepted here, because a newer version may have more.
  const kind = readNumber(bytes, end, tag.kind) as Kind;
  const flags = readNumber(bytes, end, tag.flags);
  if (position !== end) throw invalid(position);
  const sample = { name, labels, kind, value, flags };
  if (!Number.isNaN(value)) return sample;
  return { ...sample, nan: { high: bits.getUint32(4, true), low: bits.getUint32(0, true) } };
}

/** @param previous - the labels of the previous sample; equal label objects are reused */
function readLabels(bytes: Uint8Array, limit: number, previous: readonly Label[] | undefined): Label[] {
  const labels: Label[] = [];
  for (let lastStart = 0, lastEnd = 0; position < limit && bytes[position] === tag.labels; ) {
    const start = position++;
    const end = readLength(bytes, limit);
    const nameField = position;
    const name = readText(bytes, end, tag.labelName);
    const nameEnd = position;
    const nameStart = name === "" ? nameEnd : varintEnd(bytes, nameField + 1);
    const value = readText(bytes, end, tag.labelValue);
    if (position !== end) throw invalid(position);
    if (labels.length > 0 && compareRuns(bytes, lastStart, lastEnd, nameStart, nameEnd) >= 0)
      throw invalid(start);
    const other = previous?.[labels.length];
    labels.push(other?.name === name && other.value === value ? other : { name, value });
    lastStart = nameStart;
    lastEnd = nameEnd;
  }
  return labels;
}

/** Reads a string field. Returns "" if the next field is another one, since empty strings are omitted. */
function readText(bytes: Uint8Array, limit: number, fieldTag: number): string {
  if (position >= limit || bytes[position] !== fieldTag) return "";
  const field = position++;
  const end = readLength(bytes, limit);
  const start = position;
  if (start === end) throw invalid(field);
  position = end;
  return decodeText(bytes, start, end);
}

/** Reads a varint field. Returns 0 if the next field is another one, since zeros are omitted. */
function readNumber(bytes: Uint8Array, limit: number, fieldTag: number): number {
  if (position >= limit || bytes[position] !== fieldTag) return 0;
  const field = position++;
  const value = readVarint(bytes, limit);
  if (value === 0) throw invalid(field);
  return value;
}

/** ASCII strings up to this length are cached. */
const shortTextBytes = 64;
/** A cache of decoded strings by the hash of their bytes. Most strings recur within and between reports. */
const recentTexts = new Array<string>(4_096).fill("");

function decodeText(bytes: Uint8Array, start: number, end: number): string {
  const length = end - start;
  if (length > shortTextBytes) return decodeUtf8(bytes, start, end);
  let hash = 0;
  for (let i = start; i < end; i++) hash = (Math.imul(hash, 31) + bytes[i]!) | 0;
  const slot = hash & (recentTexts.length - 1);
  const recent = recentTexts[slot]!;
  if (recent.length === length) {
    let i = 0;
    while (i < length && recent.charCodeAt(i) === bytes[start + i]) i++;
    if (i === length) return recent;
  }
  const text = decodeUtf8(bytes, start, end);
  // Only an ASCII string has as many characters as bytes.
  if (text.length === length) recentTexts[slot] = text;
  return text;
}

function decodeUtf8(bytes: Uint8Array, start: number, end: number): string {
  try {
    return textDecoder.decode(bytes.subarray(start, end));
  } catch {
    // The decoder throws for nothing but bytes that are not UTF-8.
    throw invalid(start);
  }
}

/** Reads the length of a field. @returns where its content ends */
function readLength(bytes: Uint8Array, limit: number): number {
  const start = position;
  const end = readVarint(bytes, limit) + position;
  if (end > limit) throw invalid(start);
  return end;
}

/** Reads a minimally encoded varint of up to 32 bits. */
function readVarint(bytes: Uint8Array, limit: number): number {
  const start = position;
  let value = 0;
  for (let shift = 0; position < limit && shift < 35; shift += 7) {
    const byte = bytes[position++]!;
    value |= (byte & 0x7f) << shift;
    if (byte >= 0x80) continue;
    // The last byte of a multi-byte varint must not be 0, and a fifth byte may hold only four bits.
    if ((byte === 0 && shift > 0) || (shift === 28 && byte > 0x0f)) break;
    return value >>> 0;
  }
  throw invalid(start);
}

function invalid(at: number): StoreError {
  return new StoreError("STORE_FRAGMENT_INVALID", `not a canonical fragment: wrong bytes at byte ${at}`);
}
