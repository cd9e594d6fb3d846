/**
 * The series of a scrape repeat most of their text, and their definitions stay in memory until they are flushed. Since journal
 * version 4, a definition may therefore be short: it copies text from a whole definition earlier in the same entry.
 *
 * A short definition is a length-delimited field like a whole one, but has its own tag. It consists of steps, each of which appends
 * to the whole definition: a u8 count and that many literal bytes, then the u16 distance back from the start of the field and the u8
 * length of the bytes to copy.
 */
import { copyBytes, Memory } from "@mon/base/internal";
import { commonPrefixLength, fieldEnd, varintEnd } from "@mon/store/internal";

const shortTag = 0x02;
/** The tag and the length, which always fits one byte. */
const headBytes = 2;
const shortBytesMax = headBytes + 0x7f;
/** The size of a step without its literal bytes. */
const stepBytes = 4;
const distanceMax = 0xffff;
const copiedBytesMax = 0xff;

/**
 * Replaces the whole definition in [`start`, `end`) with a short one, if that takes at most half of the space. It copies the start
 * of the name, and the start and the end of the labels.
 *
 * @param base - the offset of the whole definition to copy from
 * @returns the end of the definition, which is `end` if it was left whole
 */
export function shortenDefinition(memory: Memory, base: number, start: number, end: number): number {
  if (start - base > distanceMax) return end;
  const { bytes, view } = memory;
  const baseLabels = labelsStart(bytes, base);
  const baseName = nameStart(bytes, base);
  const baseEnd = fieldEnd(bytes, base);
  const labels = labelsStart(bytes, start);
  const name = nameStart(bytes, start);
  const nameBytes = Math.min(labels - name, baseLabels - baseName, copiedBytesMax);
  const labelBytes = Math.min(end - labels, baseEnd - baseLabels);
  const namePrefix = commonPrefixLength(view, baseName, name, nameBytes);
  const prefix = commonPrefixLength(view, baseLabels, labels, Math.min(labelBytes, copiedBytesMax));
  const suffix = commonSuffixLength(view, baseEnd, end, Math.min(labelBytes - prefix, copiedBytesMax));
  const size = headBytes + 3 * stepBytes + end - start - namePrefix - prefix - suffix;
  if (size > shortBytesMax || 2 * size > end - start) return end;

  draft.bytes[0] = shortTag;
  draft.bytes[1] = size - headBytes;
  let at = putStep(headBytes, memory, start, name, start - baseName, namePrefix);
  at = putStep(at, memory, name + namePrefix, labels, start - baseLabels, prefix);
  putStep(at, memory, labels + prefix, end - suffix, start - (baseEnd - suffix), suffix);
  copyBytes(draft, 0, memory, start, size);
  return start + size;
}

/** A short definition is built here, because it overwrites its source. */
const draft = new Memory(new Uint8Array(2 * shortBytesMax));

/** Writes a step to the draft. Its literal bytes are [`from`, `to`) of the source. @returns where it ends */
function putStep(
  at: number,
  source: Memory,
  from: number,
  to: number,
  distance: number,
  copied: number,
): number {
  const end = at + stepBytes + to - from;
  draft.bytes[at] = to - from;
  copyBytes(source, from, draft, at + 1, to - from);
  draft.view.setUint16(end - 3, distance, true);
  draft.bytes[end - 1] = copied;
  return end;
}

function nameStart(bytes: Uint8Array, definition: number): number {
  return varintEnd(bytes, varintEnd(bytes, definition + 1) + 1);
}

function labelsStart(bytes: Uint8Array, definition: number): number {
  return fieldEnd(bytes, varintEnd(bytes, definition + 1));
}

function commonSuffixLength(view: DataView, aEnd: number, bEnd: number, lengthMax: number): number {
  let length = 0;
  while (length + 4 <= lengthMax && view.getInt32(aEnd - length - 4) === view.getInt32(bEnd - length - 4))
    length += 4;
  while (length < lengthMax && view.getUint8(aEnd - length - 1) === view.getUint8(bEnd - length - 1))
    length++;
  return length;
}

/** Expands definitions into a buffer that it reuses. */
export class DefinitionExpander {
  #target = new Memory(new Uint8Array(0));
  #length = 0;

  /** Returns the definitions in [`start`, `end`) as whole ones. The result is valid until the next call. */
  expand(bytes: Uint8Array, start: number, end: number): Uint8Array {
    const source = new Memory(bytes);
    this.#length = 0;
    for (let field = start; field < end; ) {
      const next = fieldEnd(bytes, field);
      if (bytes[field] === shortTag) this.#appendShort(source, field, next);
      else this.#append(source, field, next - field);
      field = next;
    }
    return this.#target.bytes.subarray(0, this.#length);
  }

  #appendShort(source: Memory, start: number, end: number): void {
    for (let at = start + headBytes; at < end; ) {
      const literalBytes = source.bytes[at]!;
      this.#append(source, at + 1, literalBytes);
      at += stepBytes + literalBytes;
      this.#append(source, start - source.view.getUint16(at - 3, true), source.bytes[at - 1]!);
    }
  }

  #append(source: Memory, from: number, length: number): void {
    if (this.#length + length > this.#target.bytes.length) {
      const larger = new Uint8Array(2 * (this.#length + length));
      larger.set(this.#target.bytes);
      this.#target = new Memory(larger);
    }
    copyBytes(source, from, this.#target, this.#length, length);
    this.#length += length;
  }
}
