import { tag } from "@mon/store/internal";
import { isZeroAt } from "./double.ts";
import type { EncodeBuffer } from "./encode-buffer.ts";
import type { SentLabel, SentSample } from "./sent-sample.ts";

/** Appends a sample to the buffer as a canonical field (R2). Its fields must be in the buffer, and its labels must be sorted. */
export function writeSample(buffer: EncodeBuffer, sample: SentSample): void {
  const { valueStart, kind, flags } = sample;
  const isValueWritten = hasValue(buffer.bytes, sample);
  let size = textSize(sample.nameEnd - sample.nameStart);
  if (isValueWritten) size += 9;
  for (let i = 0; i < sample.labelCount; i++) {
    const body = labelSize(sample.labels[i]!);
    size += 1 + varintSize(body) + body;
  }
  if (kind !== 0) size += 1 + varintSize(kind);
  if (flags !== 0) size += 1 + varintSize(flags);

  buffer.addVarint(tag.samples, size);
  writeText(buffer, tag.name, sample.nameStart, sample.nameEnd);
  if (isValueWritten) {
    buffer.addByte(tag.value);
    buffer.copy(valueStart, valueStart + 8);
  }
  for (let i = 0; i < sample.labelCount; i++) {
    const label = sample.labels[i]!;
    buffer.addVarint(tag.labels, labelSize(label));
    writeText(buffer, tag.labelName, label.nameStart, label.nameEnd);
    writeText(buffer, tag.labelValue, label.valueStart, label.valueEnd);
  }
  if (kind !== 0) buffer.addVarint(tag.kind, kind);
  if (flags !== 0) buffer.addVarint(tag.flags, flags);
}

/** Whether the sample's canonical bytes have a value field. They omit it for +0. */
export function hasValue(bytes: Uint8Array, { valueStart }: SentSample): boolean {
  return valueStart >= 0 && !isZeroAt(bytes, valueStart);
}

function labelSize({ nameStart, nameEnd, valueStart, valueEnd }: SentLabel): number {
  return textSize(nameEnd - nameStart) + textSize(valueEnd - valueStart);
}

/**
 * The encoded size of a field with `length` bytes of content. Canonical samples have no empty strings, so no field is omitted.
 */
export function textSize(length: number): number {
  return 1 + varintSize(length) + length;
}

/** Bytes that an unsigned 32-bit integer takes as a minimal varint. */
export function varintSize(value: number): number {
  if (value < 0x80) return 1;
  if (value < 0x4000) return 2;
  if (value < 0x200000) return 3;
  return value < 0x10000000 ? 4 : 5;
}

function writeText(buffer: EncodeBuffer, fieldTag: number, start: number, end: number): void {
  buffer.addVarint(fieldTag, end - start);
  buffer.copy(start, end);
}
