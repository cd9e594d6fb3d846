import { commonPrefixLength, compareRuns, tag } from "@mon/store/driver";
import { isLabelName, isMetricName, isUtf8 } from "./characters.ts";
import { doubleAt, isFiniteAt, isZeroAt } from "./double.ts";
import { type IntakeRules, isInRange, type RangeRules } from "./rules.ts";

/** The positions that are kept of a label. */
const field = { start: 0, name: 1, nameEnd: 2, value: 3, end: 4 } as const;
const fields = 5;

/**
 * Checks in one pass, without creating objects, whether samples are canonical (R2) and pass every rule, so that their bytes can
 * be stored as sent. All others, from an unknown field to a NaN, are irregular: a {@link ReportCleaner} handles them.
 *
 * Samples mostly share their name and labels with the one before. Such texts are compared word by word, and not checked again.
 */
export class RunScanner {
  readonly #rules: IntakeRules;
  readonly #ranges: RangeRules;
  #bytes: Uint8Array = new Uint8Array(0);
  #view: DataView = new DataView(this.#bytes.buffer);
  #position = 0;
  /** The name of the last sample; empty when there is none, or it was irregular. */
  #nameStart = 0;
  #nameEnd = 0;
  /** The positions of its labels, and how many of these numbers are in use. */
  readonly #labels: number[] = [];
  #labelsSize = 0;
  /** Negative when the sample before comes first in canonical order; 0 until a text differs. */
  #order = 0;

  constructor(rules: IntakeRules, ranges: RangeRules) {
    this.#rules = rules;
    this.#ranges = ranges;
  }

  /**
   * @param samples - encoded, one after another
   * @param samplesMax - stops after one more
   * @returns how many samples there are; 0 when there are none, or one is irregular
   */
  scan(samples: Uint8Array, samplesMax: number): number {
    this.open(samples);
    this.#position = 0;
    let count = 0;
    const { length } = samples;
    while (this.#position < length && count <= samplesMax) {
      if (!this.#scanField(length) || (count > 0 && !this.isAscending)) return 0;
      count++;
    }
    return count;
  }

  /** Sets the bytes for {@link scanSample}. */
  open(bytes: Uint8Array): void {
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    this.#forget();
  }

  #forget(): void {
    this.#nameStart = this.#nameEnd = this.#labelsSize = 0;
  }

  /** Whether the last two samples were regular, and in canonical order. */
  get isAscending(): boolean {
    return this.#order < 0;
  }

  /** @returns the end of the sample field that begins at `at`; −1 when it is irregular, or no sample */
  scanSample(at: number): number {
    this.#position = at;
    if (this.#scanField(this.#bytes.length)) return this.#position;
    this.#forget();
    return -1;
  }

  /** Scans the field at the position. @returns whether it is a regular sample */
  #scanField(limit: number): boolean {
    if (this.#bytes[this.#position++] !== tag.samples) return false;
    const length = this.#length(limit);
    return length >= 0 && this.#scanBody(this.#position + length);
  }

  #scanBody(end: number): boolean {
    const bytes = this.#bytes;
    if (bytes[this.#position++] !== tag.name) return false;
    const nameLength = this.#length(end);
    if (nameLength < 0 || nameLength > this.#rules.nameBytesMax) return false;
    const nameStart = this.#position;
    const nameEnd = nameStart + nameLength;
    if (!this.#scanName(nameStart, nameEnd)) return false;
    this.#position = nameEnd;

    if (nameEnd < end && bytes[nameEnd] === tag.value) {
      if (nameEnd + 9 > end || !isPlainNumber(bytes, nameEnd + 1)) return false;
      this.#position = nameEnd + 9;
    }
    if (!this.#ranges.isEmpty && !this.#isInRange(nameStart, nameEnd)) return false;

    if (!this.#scanLabels(end)) return false;
    if (this.#position < end && bytes[this.#position] === tag.kind) {
      const kind = bytes[this.#position + 1];
      if (kind !== 1 && kind !== 2) return false;
      this.#position += 2;
    }
    // Flags are rare: samples that have some count as irregular.
    return this.#position === end;
  }

  /** Checks a name, and compares it with the last one. What both begin with is not checked again. */
  #scanName(start: number, end: number): boolean {
    const bytes = this.#bytes;
    const lastStart = this.#nameStart;
    const lastEnd = this.#nameEnd;
    const shared = commonPrefixLength(
      this.#view,
      start,
      lastStart,
      Math.min(end - start, lastEnd - lastStart),
    );
    if (!isMetricName(bytes, start, end, shared)) return false;
    this.#order = lastEnd === 0 ? 1 : compareRuns(bytes, lastStart + shared, lastEnd, start + shared, end);
    this.#nameStart = start;
    this.#nameEnd = end;
    return true;
  }

  #scanLabels(end: number): boolean {
    const bytes = this.#bytes;
    const labels = this.#labels;
    const lastSize = this.#labelsSize;
    const lastEnd = lastSize === 0 ? 0 : labels[lastSize - fields + field.end]!;
    let at = 0;
    while (this.#position < end && bytes[this.#position] === tag.labels) {
      const first = at;
      if (at < lastSize) at = this.#skipRepeated(at, end, lastEnd);
      if (at === first) {
        if (!this.#scanLabel(at, end)) return false;
        at += fields;
      }
      if (first > 0 && this.#compareNames(first - fields, first) >= 0) return false;
    }
    this.#labelsSize = at;
    return true;
  }

  /**
   * Steps over the labels that the last sample has in the same places.
   *
   * @param first - where the first of them stands in the list of labels
   * @returns where the next stands
   */
  #skipRepeated(first: number, end: number, lastEnd: number): number {
    const labels = this.#labels;
    const start = this.#position;
    const lastStart = labels[first + field.start]!;
    const sharedEnd =
      lastStart +
      commonPrefixLength(this.#view, start, lastStart, Math.min(end - start, lastEnd - lastStart));
    const shift = start - lastStart;
    let at = first;
    for (; at < this.#labelsSize && labels[at + field.end]! <= sharedEnd; at += fields) {
      for (let i = at; i < at + fields; i++) labels[i]! += shift;
      this.#position = labels[at + field.end]!;
    }
    return at;
  }

  /** Checks the label at the position, compares it with the last sample's, and takes its place in the list. */
  #scanLabel(at: number, end: number): boolean {
    const bytes = this.#bytes;
    if (at >= fields * this.#rules.labelsMax) return false;
    const start = this.#position++;
    const labelLength = this.#length(end);
    if (labelLength < 0) return false;
    const labelEnd = this.#position + labelLength;
    if (bytes[this.#position++] !== tag.labelName) return false;
    const nameLength = this.#length(labelEnd);
    if (nameLength < 0 || nameLength > this.#rules.nameBytesMax) return false;
    const nameStart = this.#position;
    const nameEnd = nameStart + nameLength;
    this.#position = nameEnd;
    // A label without a value is none.
    if (nameEnd === labelEnd || bytes[this.#position++] !== tag.labelValue) return false;
    const valueLength = this.#length(labelEnd);
    if (valueLength <= 0 || valueLength > this.#rules.labelValueBytesMax) return false;
    const valueStart = this.#position;
    if (valueStart + valueLength !== labelEnd) return false;
    if (!isLabelName(bytes, nameStart, nameEnd) || !isUtf8(bytes, valueStart, labelEnd)) return false;
    this.#position = labelEnd;

    const last = this.#labels;
    if (at >= this.#labelsSize) this.#order ||= -1;
    this.#order ||= compareRuns(bytes, last[at + field.name]!, last[at + field.nameEnd]!, nameStart, nameEnd);
    this.#order ||= compareRuns(bytes, last[at + field.value]!, last[at + field.end]!, valueStart, labelEnd);
    last[at + field.start] = start;
    last[at + field.name] = nameStart;
    last[at + field.nameEnd] = nameEnd;
    last[at + field.value] = valueStart;
    last[at + field.end] = labelEnd;
    return true;
  }

  /** The order of two labels in the list by their names. */
  #compareNames(a: number, b: number): number {
    const labels = this.#labels;
    const aStart = labels[a + field.name]!;
    const aEnd = labels[a + field.nameEnd]!;
    return compareRuns(this.#bytes, aStart, aEnd, labels[b + field.name]!, labels[b + field.nameEnd]!);
  }

  #isInRange(nameStart: number, nameEnd: number): boolean {
    const bytes = this.#bytes;
    const rule = this.#ranges.findBytes(bytes, nameStart, nameEnd);
    if (rule === undefined) return true;
    const hasValue = this.#position > nameEnd;
    return isInRange(rule, hasValue ? doubleAt(bytes, nameEnd + 1) : 0);
  }

  /** Reads a minimal varint of up to four bytes that must not reach past `limit`; -1 when it is none. */
  #length(limit: number): number {
    const bytes = this.#bytes;
    const first = bytes[this.#position]!;
    if (first < 0x80) {
      this.#position++;
      return this.#position + first <= limit ? first : -1;
    }
    let value = first & 0x7f;
    for (let i = 1; i < 4; i++) {
      const byte = bytes[this.#position + i];
      if (byte === undefined || byte === 0) return -1;
      value |= (byte & 0x7f) << (7 * i);
      if (byte < 0x80) {
        this.#position += i + 1;
        return this.#position + value <= limit ? value : -1;
      }
    }
    return -1;
  }
}

/** Whether eight bytes are a finite double other than +0, which canonical bytes leave out. */
function isPlainNumber(bytes: Uint8Array, at: number): boolean {
  return isFiniteAt(bytes, at) && !isZeroAt(bytes, at);
}
