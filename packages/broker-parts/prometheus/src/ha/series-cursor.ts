import { isSameBytes } from "@mon/store/internal";
import { staleMarkerBits } from "../formats/series-samples.ts";
import { skimHistogram } from "../histograms/message.ts";
import { ProtoReader } from "../proto-reader.ts";
import { SentSample } from "../sent-sample.ts";
import { SeriesLabels, type WriteVersion, writeTags } from "../series-labels.ts";

/** The offsets of a label in a request; see {@link SeriesLabels}. */
class LabelOffsets {
  nameStart = 0;
  nameEnd = 0;
  valueStart = 0;
  valueEnd = 0;
  start = 0;
  end = 0;
}

/** The intake rejects a series with far fewer labels, so further ones need not be kept. */
const labelsMax = 4_096;
const metricName = encoded("__name__");
const up = encoded("up");

/** Encodes a string for the comparisons of a {@link SeriesCursor}. */
export function encoded(text: string): DataView {
  return new DataView(new TextEncoder().encode(text).buffer);
}

/** Steps through the series of a write request, and through the timestamps of each. Methods throw `MalformedRequest`. */
export class SeriesCursor {
  /** The offset of the current series' tag. */
  start = 0;
  /** The offset of its first field. */
  labelsStart = 0;
  /** The number of symbols so far, and the end of the last one. */
  readonly symbols = { count: 0, end: 0 };
  /** The remaining fields of the current series. */
  readonly fields: ProtoReader;
  /** The offset of the current sample's tag. The sample ends at the position of {@link fields}. */
  sampleStart = 0;
  timestampMs = 0;
  isHistogram = false;
  #valueAt = -1;
  readonly #tags: (typeof writeTags)[WriteVersion];
  readonly #view: DataView;
  readonly #request: ProtoReader;
  readonly #histogram: ProtoReader;
  readonly #sample: SentSample;
  readonly #reader: SeriesLabels;
  /** These objects are reused for each series. */
  readonly #labels: LabelOffsets[] = [];
  #labelCount = 0;

  constructor(bytes: Buffer, version: WriteVersion) {
    this.#tags = writeTags[version];
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    this.#request = new ProtoReader(bytes);
    this.fields = new ProtoReader(bytes, 0, 0);
    this.#histogram = new ProtoReader(bytes, 0, 0);
    this.#sample = new SentSample(bytes);
    this.#reader = new SeriesLabels(bytes, version);
  }

  /** Reads the labels of the next series. @returns whether there is one */
  nextSeries(): boolean {
    const request = this.#request;
    while (request.hasMore) {
      this.start = request.position;
      const tag = request.varint();
      if (tag === this.#tags.series) {
        this.#labelCount = 0;
        this.labelsStart = request.enter(this.fields).position;
        this.#reader.read(this.fields, this);
        return true;
      }
      if (tag === this.#tags.symbol) {
        this.#reader.readSymbol(request);
        this.symbols.count++;
        this.symbols.end = request.position;
      } else request.skipField(tag);
    }
    return false;
  }

  /** Returns to the samples of an earlier series. */
  seek({ samplesStart, end }: { readonly samplesStart: number; readonly end: number }): void {
    this.fields.position = samplesStart;
    this.fields.end = end;
  }

  /** Called by {@link SeriesLabels}. A label with an empty value counts as absent. */
  addLabel(nameStart: number, nameEnd: number, valueStart: number, valueEnd: number): void {
    if (valueStart === valueEnd || this.#labelCount === labelsMax) return;
    if (this.#labelCount === this.#labels.length) this.#labels.push(new LabelOffsets());
    const label = this.#labels[this.#labelCount++]!;
    label.nameStart = nameStart;
    label.nameEnd = nameEnd;
    label.valueStart = valueStart;
    label.valueEnd = valueEnd;
    label.start = this.#reader.labelStart;
    label.end = this.#reader.labelEnd;
  }

  /** Whether the current series is `up`, which has the labels of its sender and its target, but none from an exporter. */
  get isUp(): boolean {
    return this.hasValue(this.find(metricName), up);
  }

  /** Finds a label of the current series. The result is valid until the next series is read. */
  find(name: DataView): LabelOffsets | undefined {
    for (let i = 0; i < this.#labelCount; i++) {
      const label = this.#labels[i]!;
      if (this.#equals(label.nameStart, label.nameEnd, name)) return label;
    }
    return undefined;
  }

  /** Whether a label has a value. That of an absent label is empty. */
  hasValue(label: LabelOffsets | undefined, value: DataView): boolean {
    return this.#equals(label?.valueStart ?? 0, label?.valueEnd ?? 0, value);
  }

  /**
   * Whether the labels with these names have changed since the previous call.
   *
   * @param offsets - the start and end of each value at the previous call; this call overwrites them
   */
  haveChanged(names: readonly DataView[], offsets: Uint32Array): boolean {
    let hasChanged = false;
    for (let i = 0; i < names.length; i++) {
      const label = this.find(names[i]!);
      const start = label?.valueStart ?? 0;
      const end = label?.valueEnd ?? 0;
      const before = offsets[2 * i]!;
      hasChanged ||=
        offsets[2 * i + 1]! - before !== end - start ||
        !isSameBytes(this.#view, start, this.#view, before, end - start);
      offsets[2 * i] = start;
      offsets[2 * i + 1] = end;
    }
    return hasChanged;
  }

  /** Hashes all other labels to a positive number of 53 bits, regardless of their order. Brokers compare these hashes with each other. */
  hashWithout(omitted: readonly LabelOffsets[]): number {
    const view = this.#view;
    let [lowSum, highSum] = [0, 0];
    for (let i = 0; i < this.#labelCount; i++) {
      const label = this.#labels[i]!;
      if (omitted.includes(label)) continue;
      let [low, high] = [1, 2];
      for (let part = 0; part < 2; part++) {
        let at = part === 0 ? label.nameStart : label.valueStart;
        const end = part === 0 ? label.nameEnd : label.valueEnd;
        low = mixLow(low ^ (end - at));
        high = mixHigh(high ^ (end - at));
        while (at < end) {
          const isWord = at + 4 <= end;
          const bits = isWord ? view.getInt32(at, true) : view.getUint8(at);
          at += isWord ? 4 : 1;
          low = mixLow(low ^ bits);
          high = mixHigh(high ^ bits);
        }
      }
      lowSum = (lowSum + mixLow(mixLow(low))) | 0;
      highSum = (highSum + mixHigh(mixHigh(high))) | 0;
    }
    return (highSum >>> 11) * 2 ** 32 + (lowSum >>> 0) || 1;
  }

  /** Decodes at most `bytesMax` bytes of a label's value. */
  decodeValue(label: LabelOffsets | undefined, bytesMax: number): string {
    return label === undefined ? "" : this.#decode(label.valueStart, label.valueEnd, bytesMax);
  }

  /** Decodes at most `bytesMax` bytes of each name and value of the current series. */
  decodeLabels(bytesMax: number): [name: string, value: string][] {
    return this.#labels
      .slice(0, this.#labelCount)
      .map((label) => [
        this.#decode(label.nameStart, label.nameEnd, bytesMax),
        this.decodeValue(label, bytesMax),
      ]);
  }

  /** Reads the next float or histogram of {@link fields}. @returns whether there is one */
  nextSample(): boolean {
    const { fields } = this;
    while (fields.hasMore) {
      this.sampleStart = fields.position;
      if (this.#sample.read(fields)) return this.#setSample(this.#sample, false);
      const tag = fields.varint();
      if (tag === this.#tags.histogram)
        return this.#setSample(skimHistogram(fields.enter(this.#histogram)), true);
      fields.skipField(tag);
    }
    return false;
  }

  get isStaleMarker(): boolean {
    const at = this.#valueAt;
    return (
      at >= 0 &&
      Number.isNaN(this.#view.getFloat64(at, true)) &&
      this.#view.getBigUint64(at, true) === staleMarkerBits
    );
  }

  /** Reads the remaining samples of the series, and extends a range by the timestamps of those that are not stale markers. */
  extend(range: { oldestMs: number; newestMs: number }): void {
    while (this.nextSample()) {
      if (this.isStaleMarker) continue;
      range.oldestMs = Math.min(range.oldestMs, this.timestampMs);
      range.newestMs = Math.max(range.newestMs, this.timestampMs);
    }
  }

  #setSample(
    { timestampMs, valueAt }: Pick<SentSample, "timestampMs" | "valueAt">,
    isHistogram: boolean,
  ): true {
    this.timestampMs = timestampMs;
    this.#valueAt = valueAt;
    this.isHistogram = isHistogram;
    return true;
  }

  #equals(start: number, end: number, text: DataView): boolean {
    return end - start === text.byteLength && isSameBytes(this.#view, start, text, 0, end - start);
  }

  #decode(start: number, end: number, bytesMax: number): string {
    return this.fields.bytes.toString("utf8", start, Math.min(end, start + bytesMax));
  }
}

function mixLow(hash: number): number {
  const product = Math.imul(hash, 0x9e37_79b1);
  return product ^ (product >>> 15);
}

function mixHigh(hash: number): number {
  const product = Math.imul(hash, 0x85eb_ca6b);
  return product ^ (product >>> 13);
}
