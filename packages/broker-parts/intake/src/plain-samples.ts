import { Kind } from "@mon/store";
import { tag, type ValueBits, valueBits } from "@mon/store/internal";
import { EncodeBuffer } from "./encode-buffer.ts";
import type { PlainLabel, PlainSample, PlainText } from "./plain-report.ts";
import { textSize, varintSize } from "./write-sample.ts";

const encoder = new TextEncoder();
const noLabels: readonly PlainLabel[] = [];

/**
 * Encodes plain samples in the stored form (R2), without validating or sorting them. Valid, sorted samples need no further work.
 */
export class PlainSampleWriter {
  readonly #buffer = new EncodeBuffer();
  /** Byte lengths of the current sample's label names and values: name, value, name, value, and so on. */
  readonly #sizes: number[] = [];

  /** @returns a field for each sample; valid until the next call */
  write(samples: readonly PlainSample[]): Uint8Array {
    const buffer = this.#buffer;
    buffer.clear();
    for (let i = 0; i < samples.length; i++) this.#add(samples[i]!);
    return buffer.bytes.subarray(0, buffer.length);
  }

  #add(sample: PlainSample): void {
    const buffer = this.#buffer;
    const sizes = this.#sizes;
    const { name } = sample;
    const labels = labelsOf(sample);
    const kind = kindOf(sample);
    const flags = (sample.flags ?? 0) >>> 0;
    const nameBytes = bytesOf(name);
    const value = valueBits(sample);
    let size = textSize(nameBytes) + (isZero(value) ? 0 : 9);
    for (let i = 0; i < labels.length; i++) {
      const { name: label, value: text } = labels[i]!;
      sizes[2 * i] = bytesOf(label);
      sizes[2 * i + 1] = bytesOf(text);
      size += textSize(textSize(sizes[2 * i]!) + textSize(sizes[2 * i + 1]!));
    }
    if (kind !== 0) size += 1 + varintSize(kind);
    if (flags !== 0) size += 1 + varintSize(flags);

    buffer.addVarint(tag.samples, size);
    this.#addText(tag.name, name, nameBytes);
    if (!isZero(value)) {
      buffer.addByte(tag.value);
      buffer.addBits(value);
    }
    for (let i = 0; i < labels.length; i++) {
      const { name: label, value: text } = labels[i]!;
      buffer.addVarint(tag.labels, textSize(sizes[2 * i]!) + textSize(sizes[2 * i + 1]!));
      this.#addText(tag.labelName, label, sizes[2 * i]!);
      this.#addText(tag.labelValue, text, sizes[2 * i + 1]!);
    }
    if (kind !== 0) buffer.addVarint(tag.kind, kind);
    if (flags !== 0) buffer.addVarint(tag.flags, flags);
  }

  #addText(fieldTag: number, text: PlainText, bytes: number): void {
    this.#buffer.addVarint(fieldTag, bytes);
    if (typeof text === "string") this.#buffer.addText(text);
    else this.#buffer.addRange(text.bytes, text.start, text.end);
  }
}

function isZero({ high, low }: ValueBits): boolean {
  return high === 0 && low === 0;
}

/** Returns the length of a string in UTF-8 bytes. */
function bytesOf(text: PlainText): number {
  if (typeof text !== "string") return text.end - text.start;
  for (let i = 0; i < text.length; i++) if (text.charCodeAt(i) >= 0x80) return encoder.encode(text).length;
  return text.length;
}

function labelsOf({ labels = noLabels }: PlainSample): readonly PlainLabel[] {
  return Array.isArray(labels) ? labels : Object.entries(labels).map(([name, value]) => ({ name, value }));
}

/** An unknown name becomes an unknown number, which is rejected later. */
function kindOf({ kind = 0 }: PlainSample): number {
  return (typeof kind === "string" ? (Object.hasOwn(Kind, kind) ? Kind[kind] : -1) : kind) >>> 0;
}
