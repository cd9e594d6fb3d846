import { commonPrefixLength, compareRuns, fieldEnd, isSameBytes, tag, varintEnd } from "@mon/store/internal";
import { isMetricName, isUtf8 } from "./characters.ts";
import { doubleAt, isFiniteAt, isZeroAt } from "./double.ts";
import { labelNameAction, metricNameAction } from "./name-rules.ts";
import { type IntakeRules, isInRange, type RangeRules } from "./rules.ts";

/**
 * Checks in one pass, without allocating, whether samples are canonical (R2) and pass every rule, so that their bytes can be
 * stored as sent. Such samples are called regular. Anything else, such as an unknown field or a NaN, is irregular and is left to
 * {@link ReportCleaner}.
 *
 * Most samples share their name and labels with the previous one. Shared bytes are compared word by word, and not validated
 * again.
 */
export class RunScanner {
  readonly #rules: IntakeRules;
  readonly #ranges: RangeRules;
  #bytes: Uint8Array = new Uint8Array(0);
  #view: DataView = new DataView(this.#bytes.buffer);
  #position = 0;
  /** The byte range of the previous sample's name. It is empty if there is no previous sample, or if that was irregular. */
  #nameStart = 0;
  #nameEnd = 0;
  /** Whether that name has Prometheus's classic syntax. Only then can a prefix that is shared with it skip validation. */
  #isNameClassic = true;
  /** The byte range of the previous sample's labels. */
  #labelsStart = 0;
  #labelsEnd = 0;
  /** Whether the label just checked has the same name as the previous sample's label at the same index. */
  #isNameKnown = false;
  /** Negative if the previous sample sorts before the current one. It is 0 until a name or label differs. */
  #order = 0;

  constructor(rules: IntakeRules, ranges: RangeRules) {
    this.#rules = rules;
    this.#ranges = ranges;
  }

  /**
   * @param samples - encoded, one after another
   * @param samplesMax - the scan stops once the count exceeds this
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
    this.#nameStart = this.#nameEnd = this.#labelsStart = this.#labelsEnd = 0;
  }

  /** Whether the last two samples were regular, and in canonical order. */
  get isAscending(): boolean {
    return this.#order < 0;
  }

  /** @returns the end of the sample field that begins at `at`, or −1 if the field is not a regular sample */
  scanSample(at: number): number {
    this.#position = at;
    if (this.#scanField(this.#bytes.length)) return this.#position;
    this.#forget();
    return -1;
  }

  /** Whether the sample field that begins at `at` is regular, whatever range rules say about its value. */
  isRegularSeries(at: number): boolean {
    this.#position = at;
    if (this.#scanField(this.#bytes.length, false)) return true;
    this.#forget();
    return false;
  }

  /** Scans the field at the position. @returns whether it is a regular sample */
  #scanField(limit: number, checksRange = true): boolean {
    if (this.#bytes[this.#position++] !== tag.samples) return false;
    const length = this.#length(limit);
    return length >= 0 && this.#scanBody(this.#position + length, checksRange);
  }

  #scanBody(end: number, checksRange: boolean): boolean {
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
    if (checksRange && !this.#ranges.isEmpty && !this.#isInRange(nameStart, nameEnd)) return false;

    if (!this.#scanLabels(end)) return false;
    if (this.#position < end && bytes[this.#position] === tag.kind) {
      const kind = bytes[this.#position + 1];
      if (kind !== 1 && kind !== 2) return false;
      this.#position += 2;
    }
    // Flags are rare: samples that have some count as irregular.
    return this.#position === end;
  }

  /** Validates a name, and compares it with the previous sample's. Their common prefix is not validated again. */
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
    this.#isNameClassic = isMetricName(bytes, start, end, this.#isNameClassic ? shared : 0);
    if (!this.#isNameClassic && metricNameAction(bytes, start, end, this.#rules) !== "keep") return false;
    this.#order = lastEnd === 0 ? 1 : compareRuns(bytes, lastStart + shared, lastEnd, start + shared, end);
    this.#nameStart = start;
    this.#nameEnd = end;
    return true;
  }

  /** Validates the labels at the current position. It skips those that equal the previous sample's label at the same index. */
  #scanLabels(end: number): boolean {
    const bytes = this.#bytes;
    const lastEnd = this.#labelsEnd;
    const start = this.#position;
    let at = start;
    // `last` is the offset of the previous sample's label at the same index. Its bytes are known to match up to `sharedEnd`.
    let last = this.#labelsStart;
    let sharedEnd = -1;
    let previous = -1;
    let isPreviousKnown = true;
    for (let count = 0; at < end && bytes[at] === tag.labels; count++) {
      if (count === this.#rules.labelsMax) return false;
      if (last > sharedEnd)
        sharedEnd = last + commonPrefixLength(this.#view, at, last, Math.min(end - at, lastEnd - last));
      const restEnd = at + lastEnd - last;
      // In most samples, all remaining labels equal those of the previous sample.
      if (sharedEnd === lastEnd && isPreviousKnown && (restEnd === end || bytes[restEnd] !== tag.labels)) {
        at = restEnd;
        break;
      }
      const next = last < lastEnd ? fieldEnd(bytes, last) : last;
      const isRepeated = last < next && next <= sharedEnd;
      const labelEnd = isRepeated ? at + next - last : this.#scanLabel(at, end, last, next);
      if (labelEnd < 0) return false;
      // If the previous sample had the same two names at these indexes, their order has already been checked.
      const isKnown = isRepeated || this.#isNameKnown;
      if (count > 0 && !(isKnown && isPreviousKnown) && compareLabelNames(bytes, previous, at) >= 0)
        return false;
      isPreviousKnown = isKnown;
      previous = at;
      at = labelEnd;
      last = next;
    }
    this.#position = at;
    this.#labelsStart = start;
    this.#labelsEnd = at;
    return true;
  }

  /**
   * Validates a label, and compares it with the previous sample's label at the same index.
   *
   * @param last - the offset of that label, or `lastEnd` if there is none
   * @returns where the label ends; −1 when it is irregular
   */
  #scanLabel(at: number, end: number, last: number, lastEnd: number): number {
    const bytes = this.#bytes;
    this.#position = at + 1;
    const labelLength = this.#length(end);
    const nameField = this.#position;
    const labelEnd = nameField + labelLength;
    if (labelLength < 0 || bytes[this.#position++] !== tag.labelName) return -1;
    const nameLength = this.#length(labelEnd);
    if (nameLength < 0 || nameLength > this.#rules.nameBytesMax) return -1;
    const nameStart = this.#position;
    const nameEnd = nameStart + nameLength;
    // A label without a value is not canonical, because it counts as absent.
    if (nameEnd === labelEnd || bytes[nameEnd] !== tag.labelValue) return -1;
    this.#position = nameEnd + 1;
    const valueLength = this.#length(labelEnd);
    if (valueLength <= 0 || valueLength > this.#rules.labelValueBytesMax) return -1;
    const valueStart = this.#position;
    if (valueStart + valueLength !== labelEnd || !isUtf8(bytes, valueStart, labelEnd)) return -1;

    const lastNameField = last < lastEnd ? varintEnd(bytes, last + 1) : lastEnd;
    const lastNameEnd = lastNameField + nameEnd - nameField;
    const view = this.#view;
    this.#isNameKnown =
      lastNameEnd < lastEnd && isSameBytes(view, nameField, view, lastNameField, nameEnd - nameField);
    if (this.#isNameKnown) {
      this.#order ||= compareRuns(bytes, varintEnd(bytes, lastNameEnd + 1), lastEnd, valueStart, labelEnd);
      return labelEnd;
    }
    this.#order ||= last < lastEnd ? compareLabelNames(bytes, last, at) : -1;
    return labelNameAction(bytes, nameStart, nameEnd, this.#rules) === "keep" ? labelEnd : -1;
  }

  #isInRange(nameStart: number, nameEnd: number): boolean {
    const bytes = this.#bytes;
    const rule = this.#ranges.findBytes(bytes, nameStart, nameEnd);
    if (rule === undefined) return true;
    const hasValue = this.#position > nameEnd;
    return isInRange(rule, hasValue ? doubleAt(bytes, nameEnd + 1) : 0);
  }

  /**
   * Reads a length as a minimal varint of up to four bytes. Returns −1 if it is not one, or if the content would pass `limit`.
   */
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

/** Compares the names of the labels at the offsets `a` and `b`. Both must have passed the scan. */
function compareLabelNames(bytes: Uint8Array, a: number, b: number): number {
  const aField = varintEnd(bytes, a + 1);
  const bField = varintEnd(bytes, b + 1);
  const aStart = varintEnd(bytes, aField + 1);
  const bStart = varintEnd(bytes, bField + 1);
  return compareRuns(bytes, aStart, fieldEnd(bytes, aField), bStart, fieldEnd(bytes, bField));
}
