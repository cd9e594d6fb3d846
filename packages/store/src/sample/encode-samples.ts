import { ByteWriter, varintSize } from "../bytes/byte-writer.ts";
import { valueBits } from "./fold.ts";
import type { Sample, Series, ValueBits } from "./sample.ts";
import { tag } from "./tag.ts";

/** A scratch buffer that all calls share. */
const writer = new ByteWriter();
/** Holds the names and labels while an encoder sorts its series. An array for each string would cost more than all other work. */
const texts = new ByteWriter();

/** The value and flags of a sample. */
export interface SampleValue extends ValueBits {
  /** See `Sample.flags`. */
  readonly flags: number;
}

/** A label as its UTF-8 bytes. */
interface EncodedLabel {
  readonly name: Uint8Array;
  readonly value: Uint8Array;
}

/** The encoded fields that all samples of a series have in common. */
interface EncodedSeries {
  /** The index of the series in the encoder's input. */
  readonly place: number;
  readonly name: Uint8Array;
  /** Sorted. */
  readonly labels: readonly EncodedLabel[];
  /** The fields before the value, and those between the value and the flags. */
  readonly before: Uint8Array;
  readonly after: Uint8Array;
}

/**
 * The canonical bytes of samples (R2): fields in order, minimal varints, defaults left out, labels sorted by name,
 * samples by (name, labels), all bytewise. O(n log n).
 *
 * @throws {RangeError} when a sample has no name, a series appears twice, or a label name twice in one series; when a value is
 *   no number, or a kind or flags are no unsigned 32-bit integer
 */
export function encodeSamples(samples: readonly Sample[]): Uint8Array {
  return new SampleEncoder(samples).encode((place) => {
    const sample = samples[place]!;
    if (typeof sample.value !== "number" && sample.nan === undefined) assertConvertible(sample);
    const { high, low } = valueBits(sample);
    assertWord("flags", sample, sample.flags);
    return { high, low, flags: sample.flags };
  });
}

/** Encodes the samples of a fixed set of series for many timestamps. Names and labels are encoded only once. */
export class SampleEncoder {
  readonly #series: readonly Pick<EncodedSeries, "place" | "before" | "after">[];

  /** @throws {RangeError} as `encodeSamples` does */
  constructor(series: readonly Series[]) {
    texts.clear();
    const encoded = series.map(encodeSeries).sort(compareSeries);
    for (let i = 1; i < encoded.length; i++) {
      if (compareSeries(encoded[i - 1]!, encoded[i]!) !== 0) continue;
      const { name } = series[encoded[i]!.place]!;
      throw new RangeError(`${name} occurs twice with the same labels`);
    }
    this.#series = encoded;
  }

  /**
   * The canonical bytes of one timestamp. O(bytes).
   *
   * @param valueAt - asked once for each series, by its place among those given; undefined when it has no sample
   */
  encode(valueAt: (place: number) => SampleValue | undefined): Uint8Array {
    writer.clear();
    for (const { place, before, after } of this.#series) {
      const value = valueAt(place);
      if (value === undefined) continue;
      const { high, low, flags } = value;
      const isZero = high === 0 && low === 0;
      const flagsSize = flags === 0 ? 0 : 1 + varintSize(flags);
      writer.byte(tag.samples);
      writer.varint(before.length + (isZero ? 0 : 9) + after.length + flagsSize);
      writer.put(before);
      if (!isZero) {
        writer.byte(tag.value);
        writer.word(low);
        writer.word(high);
      }
      writer.put(after);
      if (flags === 0) continue;
      writer.byte(tag.flags);
      writer.varint(flags);
    }
    return writer.slice();
  }
}

/** JavaScript would convert null and "" to 0. Booleans and numeric strings have an obvious number. */
function assertConvertible({ name, value }: { readonly name: string; readonly value: unknown }): void {
  const isNumeric =
    typeof value === "string" && value.trim() !== "" && (value === "NaN" || !Number.isNaN(Number(value)));
  if (isNumeric || typeof value === "boolean") return;
  const got = value === null ? "null" : typeof value;
  throw new RangeError(
    `expected the value of ${name} to be a number, got ${got}: leave the sample out, or use NaN`,
  );
}

/** Rejects what is not an unsigned 32-bit integer, including the undefined that a JavaScript caller may pass. */
function assertWord(field: "flags" | "kind", { name }: Series, value: number): void {
  if (value >>> 0 === value) return;
  throw new RangeError(`expected ${field} of ${name} to be an unsigned 32-bit integer, got ${value}`);
}

function encodeSeries(series: Series, place: number): EncodedSeries {
  const { name: text, labels: given, kind } = series;
  if (text === "") throw new RangeError("expected a name for each sample, got an empty one");
  assertWord("kind", series, kind);
  const labels = given.map((label) => ({
    text: label.name,
    name: utf8Of(label.name),
    value: utf8Of(label.value),
  }));
  labels.sort((a, b) => compareBytes(a.name, b.name));
  for (let i = 1; i < labels.length; i++) {
    if (compareBytes(labels[i - 1]!.name, labels[i]!.name) === 0) {
      throw new RangeError(`expected each label name once, got ${labels[i]!.text} twice`);
    }
  }
  const name = utf8Of(text);
  writer.clear();
  putText(tag.name, name);
  const before = writer.slice();
  writer.clear();
  for (const label of labels) {
    writer.byte(tag.labels);
    writer.varint(textSize(label.name) + textSize(label.value));
    putText(tag.labelName, label.name);
    putText(tag.labelValue, label.value);
  }
  if (kind !== 0) {
    writer.byte(tag.kind);
    writer.varint(kind);
  }
  return { place, name, labels, before, after: writer.slice() };
}

/** The result is valid until the next encoder is created. As `TextEncoder` does, it converts what a JavaScript caller may pass. */
function utf8Of(text = ""): Uint8Array {
  const start = texts.length;
  texts.text(String(text));
  return texts.bytes.subarray(start, texts.length);
}

function compareSeries(a: EncodedSeries, b: EncodedSeries): number {
  const byName = compareBytes(a.name, b.name);
  if (byName !== 0) return byName;
  const shared = Math.min(a.labels.length, b.labels.length);
  for (let i = 0; i < shared; i++) {
    const byLabel =
      compareBytes(a.labels[i]!.name, b.labels[i]!.name) ||
      compareBytes(a.labels[i]!.value, b.labels[i]!.value);
    if (byLabel !== 0) return byLabel;
  }
  return a.labels.length - b.labels.length;
}

function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const shared = Math.min(a.length, b.length);
  for (let i = 0; i < shared; i++) {
    const difference = a[i]! - b[i]!;
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}

/** Writes a text field; an empty one is left out. */
function putText(fieldTag: number, text: Uint8Array): void {
  if (text.length === 0) return;
  writer.byte(fieldTag);
  writer.varint(text.length);
  writer.put(text);
}

/** The size of a text field. */
function textSize(text: Uint8Array): number {
  return text.length === 0 ? 0 : 1 + varintSize(text.length) + text.length;
}
