import { copyWords, Memory } from "@mon/base";
import { commonPrefixLength, isSameBytes, tag } from "@mon/store/driver";
import { instanceRank, isNameLabel, noRank, rankOf } from "./host-labels.ts";

/** Locates, in a request, what all series of one scrape share: the label value that names the host, and the timestamp field. */
export interface Scrape {
  readonly hostStart: number;
  readonly hostLength: number;
  readonly timeStart: number;
  readonly timeLength: number;
}

/** Progress of a copy: the next offset in the request, the next offset in the target, and the number of samples. */
export interface Copied {
  readonly from: number;
  readonly to: number;
  readonly samples: number;
}

/** Protobuf field tags of remote write 1.0. */
const seriesTag = 0x0a;
const labelTag = 0x0a;
const sampleTag = 0x12;
const valueTag = 0x09;
/** Bytes are copied a word at a time, so reads and writes may run this far past the end of a series. */
const spareBytes = 8;

/**
 * The fast path of remote write 1.0. Copies consecutive series of one scrape into the stored form, as long as they have the
 * usual shape: the name first, an `instance` label, labels under 128 bytes, and one sample. Such labels differ from stored
 * labels only in their tag. Any other series, including a malformed one, is left to `SentSeries`, which takes four times as
 * long.
 *
 * @param limits - the start offsets in the request and in the target, and the maximum number of samples
 */
export function copyScrape(source: Memory, target: Memory, scrape: Scrape, limits: Copied): Copied {
  const read = source.view;
  const written = target.view;
  const sourceEnd = source.bytes.length - spareBytes;
  const targetEnd = target.bytes.length - spareBytes;
  const { timeStart, timeLength } = scrape;
  const scrapeLabels = new ScrapeLabels(read, scrape);
  let from = limits.from | 0;
  let to = limits.to | 0;
  let samples = 0;
  for (; samples < limits.samples && from < sourceEnd && read.getUint8(from) === seriesTag; samples++) {
    const isLong = read.getUint8(from + 1) >= 0x80;
    if (isLong && read.getUint8(from + 2) >= 0x80) break;
    const start = from + (isLong ? 3 : 2);
    const end = start + (read.getUint8(from + 1) & 0x7f) + (isLong ? read.getUint8(from + 2) << 7 : 0);
    if (end > sourceEnd || to + end - from > targetEnd) break;
    const labels = nameLabelEnd(read, start, end);
    if (labels < 0) break;
    const sample = scrapeLabels.endOf(labels, end);
    if (sample < 0 || read.getUint8(sample) !== sampleTag || sample + 2 + read.getUint8(sample + 1) !== end)
      break;
    const time = read.getUint8(sample + 2) === valueTag ? sample + 11 : sample + 2;
    if (time + timeLength !== end || !isSameBytes(read, time, read, timeStart, timeLength)) break;

    const hasValue = time > sample + 2 && (read.getInt32(sample + 3) | read.getInt32(sample + 7)) !== 0;
    // The name's field has the tag of a label's value.
    const name = start + 12;
    const size = sample - name + (hasValue ? 9 : 0);
    written.setUint8(to++, tag.samples);
    if (size >= 0x80) written.setUint8(to++, (size & 0x7f) | 0x80);
    written.setUint8(to++, size >= 0x80 ? size >>> 7 : size);
    copyWords(read, name, written, to, labels - name);
    written.setUint8(to, tag.name);
    to += labels - name;
    if (hasValue) {
      written.setUint8(to, tag.value);
      copyWords(read, sample + 3, written, to + 1, 8);
      to += 9;
    }
    copyWords(read, labels, written, to, sample - labels);
    for (const stop = to + sample - labels; to < stop; to += 2 + written.getUint8(to + 1))
      written.setUint8(to, tag.labels);
    from = end;
  }
  return { from, to, samples };
}

/** Returns the end of the label at `at`, or −1 unless it is a plain label: a name and a value, in less than 128 bytes. */
function labelEnd(read: DataView, at: number, limit: number): number {
  const end = at + 2 + read.getUint8(at + 1);
  const value = at + 4 + read.getUint8(at + 3);
  if (read.getUint8(at) !== labelTag || end - at > 0x81 || end >= limit || value + 2 >= end) return -1;
  const isPlain = read.getUint8(at + 2) === tag.labelName && read.getUint8(value) === tag.labelValue;
  return isPlain && value + 2 + read.getUint8(value + 1) === end ? end : -1;
}

/** The field of the label name `__name__`, and the tag of its value, as three overlapping words. */
const nameHead = new Memory(Buffer.from("\x0a\x08__name__\x12")).view;
const nameHead0 = nameHead.getInt32(0, true);
const nameHead4 = nameHead.getInt32(4, true);
const nameHead7 = nameHead.getInt32(7, true);

/** Returns the end of the label at `at`, or −1 unless it is a plain label with the name `__name__`. */
function nameLabelEnd(read: DataView, at: number, limit: number): number {
  const length = read.getUint8(at + 1);
  const end = at + 2 + length;
  if (read.getUint8(at) !== labelTag || length >= 0x80 || length <= 12 || end >= limit) return -1;
  const isName =
    read.getInt32(at + 2, true) === nameHead0 &&
    read.getInt32(at + 6, true) === nameHead4 &&
    read.getInt32(at + 9, true) === nameHead7;
  return isName && read.getUint8(at + 13) === length - 12 ? end : -1;
}

/**
 * Validates the labels of a scrape's series. Most series end in the same labels, so those are compared in bulk with the last
 * validated series.
 */
class ScrapeLabels {
  readonly #read: DataView;
  readonly #hostStart: number;
  readonly #hostLength: number;
  /**
   * The known labels, taken from the last fully validated series: its labels from the first that may name a host. These fields
   * hold their offset, their first four bytes, their length, and their length up to the last label that may name a host.
   */
  #knownStart = 0;
  #knownHead = 0;
  #knownLength = 0;
  #hostLabelsLength = 1;

  constructor(read: DataView, { hostStart, hostLength }: Scrape) {
    this.#read = read;
    this.#hostStart = hostStart;
    this.#hostLength = hostLength;
  }

  /**
   * Returns the end of the labels after the name, or −1 unless all are plain, one is `instance`, and they name the scrape's
   * host.
   */
  endOf(start: number, limit: number): number {
    const read = this.#read;
    let at = start;
    let shared = this.#sharedAt(at, limit);
    while (shared < this.#hostLabelsLength) {
      if (!isOtherLabel(read, at, limit)) return this.#check(at, limit);
      at += 2 + read.getUint8(at + 1);
      shared = this.#sharedAt(at, limit);
    }
    const first = at;
    at += shared === this.#knownLength ? shared : this.#hostLabelsLength;
    while (isOtherLabel(read, at, limit)) at += 2 + read.getUint8(at + 1);
    return read.getUint8(at) === labelTag ? this.#check(first, limit) : at;
  }

  /** Returns the length of the common prefix of the bytes at `at` and the known labels, or 0 if their first four bytes differ. */
  #sharedAt(at: number, limit: number): number {
    const read = this.#read;
    if (read.getInt32(at, true) !== this.#knownHead) return 0;
    return commonPrefixLength(read, at, this.#knownStart, Math.min(this.#knownLength, limit - at - 1));
  }

  /**
   * Like {@link endOf}, but validates each label.
   *
   * @param start - the offset of the first label that may name a host
   */
  #check(start: number, limit: number): number {
    const read = this.#read;
    let hasInstance = false;
    let hostRank = noRank;
    let isOfHost = false;
    let hostLabelsEnd = start;
    let at = start;
    while (read.getUint8(at) === labelTag) {
      const end = labelEnd(read, at, limit);
      const nameLength = read.getUint8(at + 3);
      if (end < 0 || isNameLabel(read, at + 4, nameLength)) return -1;
      const rank = rankOf(read, at + 4, nameLength);
      hasInstance ||= rank === instanceRank;
      if (rank < noRank) hostLabelsEnd = end;
      if (rank < hostRank) {
        const value = at + 6 + nameLength;
        hostRank = rank;
        isOfHost =
          end - value === this.#hostLength && isSameBytes(read, value, read, this.#hostStart, end - value);
      }
      at = end;
    }
    if (!hasInstance || !isOfHost) return -1;
    this.#knownStart = start;
    this.#knownHead = read.getInt32(start, true);
    this.#knownLength = at - start;
    this.#hostLabelsLength = hostLabelsEnd - start;
    return at;
  }
}

/** Whether the field at `at` is a plain label that names neither the metric nor a host. */
function isOtherLabel(read: DataView, at: number, limit: number): boolean {
  if (read.getUint8(at) !== labelTag || labelEnd(read, at, limit) < 0) return false;
  const nameLength = read.getUint8(at + 3);
  return !isNameLabel(read, at + 4, nameLength) && rankOf(read, at + 4, nameLength) === noRank;
}
