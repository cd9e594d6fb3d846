import { familyName, type MetricMetadata } from "@mon/intake";
import { histogramSamples } from "@mon/promql/histograms";
import { histogramToJson } from "@mon/promql/internal";
import { Kind } from "@mon/store";
import type { ExportedSeries } from "./export-reader.ts";

/** Writes one export. It may keep state between sections. */
export interface Format {
  /** Whether the format identifies a series by its labels alone, without its host. */
  readonly mergesHosts: boolean;
  readonly head: string;
  readonly tail: string;
  /** Yields the text of a section in whole lines, at most {@link samplesPerPiece} samples at a time. */
  write(section: readonly ExportedSeries[]): Iterable<string>;
}

/** The descriptions of each metric family, the most recent first. */
export type Descriptions = ReadonlyMap<string, readonly MetricMetadata[]>;

/** Formatting this many samples takes a few milliseconds. */
export const samplesPerPiece = 10_000;

/** The bits of JavaScript's NaN, which an import gives a NaN unless it is told otherwise. */
export const defaultNanBits = "7ff8000000000000";
/** The bits of the NaN with which Prometheus marks the end of a series. */
export const staleBits = "7ff0000000000002";

export const kindNames: Readonly<Record<number, "gauge" | "counter">> = {
  [Kind.gauge]: "gauge",
  [Kind.counter]: "counter",
};

/** Returns the bits of a value as 16 hexadecimal digits. It reads the bytes, because a NaN may lose its bits as a number. */
export function bitsAt({ buffer, byteOffset }: Float64Array, index: number): string {
  return new DataView(buffer)
    .getBigUint64(byteOffset + 8 * index, true)
    .toString(16)
    .padStart(16, "0");
}

/** Returns the shortest text that reads back as the same number. */
export function numberText(value: number): string {
  return Object.is(value, -0) ? "-0" : String(value);
}

/** Finds the description of the family that a series belongs to, such as the histogram `x` for `x_bucket`. */
export function descriptionOf(descriptions: Descriptions, name: string): MetricMetadata | undefined {
  const own = descriptions.get(name)?.[0];
  if (own !== undefined) return own;
  const base = name.slice(0, name.lastIndexOf("_"));
  return descriptions
    .get(base)
    ?.find(
      ({ type }) =>
        familyName(name, type) === base ||
        (type === "counter" && name === `${base}_total`) ||
        (type === "info" && name === `${base}_info`),
    );
}

/** Returns a function that formats timestamps, and remembers its last result: the series of a scrape have the same ones. */
export function timestampFormatter(
  textOf: (timestampMs: number) => string,
): (all: Float64Array) => readonly string[] {
  let last: Float64Array = new Float64Array(0);
  let texts: readonly string[] = [];
  return (all) => {
    let same = 0;
    while (same < all.length && all[same] === last[same]) same++;
    if (same < all.length || same < last.length) [last, texts] = [all.slice(), Array.from(all, textOf)];
    return texts;
  };
}

/** Returns the number of samples per piece for a format that repeats `text` with each sample. The text may be tens of kilobytes. */
export function samplesPerPieceWith(text: string): number {
  return Math.min(samplesPerPiece, Math.ceil(1_000_000 / text.length));
}

/** Cuts a series into pieces. */
export function* piecesOf(
  { timestampsMs, values }: ExportedSeries,
  samplesMax: number,
): Generator<Pick<ExportedSeries, "timestampsMs" | "values">> {
  for (let start = 0; start < values.length; start += samplesMax) {
    const end = start + samplesMax;
    yield { timestampsMs: timestampsMs.subarray(start, end), values: values.subarray(start, end) };
  }
}

/** Yields the timestamp and the JSON of each native histogram of a series. */
export function* histogramTextsOf({
  histograms,
}: ExportedSeries): Generator<readonly [timestampMs: number, json: string]> {
  for (const { timestampMs, histogram } of histogramSamples(histograms))
    yield [timestampMs, histogramToJson(histogram)];
}
