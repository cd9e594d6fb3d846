import type { HistogramSample } from "@mon/promql/histograms";
import { parseExportedHistogram } from "./exported-histogram.ts";
import { JsonCursor } from "./json-cursor.ts";
import { LineSplitter } from "./line-splitter.ts";
import { applyMonField } from "./mon-field.ts";
import {
  bitsOf,
  epochMilliseconds,
  type LabelPair,
  MalformedInput,
  metricNameOf,
  type SeriesSamples,
  staleMarkerBits,
} from "./series-samples.ts";
import { TimestampCache } from "./timestamp-cache.ts";

/** Minimum bytes of a line per sample: a 13-digit timestamp, a value, and two commas. */
const sampleBytesMin = 16;
const labelsMax = 1_024;
const histogramsMax = 10_000;
const example = '{"metric":{"__name__":"up"},"values":[1],"timestamps":[1767225600000]}';

/**
 * Reads VictoriaMetrics's JSON lines, which have one series per line. The columns of a series are valid until the next series
 * is read, and must not be changed.
 *
 * A value may also be `NaN`, `Inf` or `Infinity`, with or without sign and quotes. `null` is a stale marker. So is an unquoted
 * `NaN`, unless it is next to another: `vmctl` and older versions of VictoriaMetrics write stale markers that way, and stale
 * markers are never consecutive.
 *
 * @throws {MalformedInput} with the line number
 * @see https://docs.victoriametrics.com/victoriametrics/single-server-victoriametrics/#json-line-format
 */
export async function* readJsonLines(
  chunks: AsyncIterable<Buffer>,
  lineBytesMax: number,
): AsyncGenerator<SeriesSamples, void, void> {
  const lines = new LineSplitter(lineBytesMax);
  const parser = new LineParser(Math.floor(lineBytesMax / sampleBytesMin));
  const parse = function* (some: Iterable<Buffer>): Generator<SeriesSamples, void, void> {
    for (const line of some) {
      const series = parser.parse(line, lines.lineNumber);
      if (series !== undefined) yield series;
    }
  };
  for await (const chunk of chunks) yield* parse(lines.push(chunk));
  yield* parse(lines.end());
}

class LineParser {
  readonly #timestamps: Column;
  readonly #values: Column;
  readonly #cache = new TimestampCache();

  constructor(samplesMax: number) {
    this.#timestamps = new Column(samplesMax);
    this.#values = new Column(samplesMax);
  }

  /** @returns undefined for an empty line */
  parse(line: Buffer, lineNumber: number): SeriesSamples | undefined {
    try {
      const cursor = new JsonCursor(line);
      return cursor.peek() < 0 ? undefined : this.#series(cursor);
    } catch (error) {
      throw error instanceof MalformedInput
        ? new MalformedInput(`line ${lineNumber}: ${error.message}`)
        : error;
    }
  }

  #series(cursor: JsonCursor): SeriesSamples {
    let labels: LabelPair[] | undefined;
    let values: Float64Array | undefined;
    let timestampsMs: Float64Array | undefined;
    let histograms: HistogramSample[] | undefined;
    let monField: Buffer | undefined;
    cursor.expect("{", `an object such as ${example}`);
    do {
      const key = cursor.string('"metric", "values" or "timestamps"');
      cursor.expect(":");
      if (key === "metric") labels = readLabels(cursor);
      else if (key === "values") values = this.#readValues(cursor);
      else if (key === "timestamps") timestampsMs = this.#readTimestamps(cursor);
      else if (key === "histograms") histograms = readHistograms(cursor);
      else if (key === "mon") monField = cursor.skipValue();
      else cursor.skipValue();
    } while (cursor.hasNext("}"));
    if (cursor.peek() >= 0) throw cursor.unexpected("the end of the line");
    if (labels === undefined || values === undefined || timestampsMs === undefined) {
      const missing = labels === undefined ? "metric" : values === undefined ? "values" : "timestamps";
      throw new MalformedInput(`"${missing}" is missing: a line looks like ${example}`);
    }
    if (metricNameOf(labels) === "") throw new MalformedInput('"metric" has no "__name__"');
    if (values.length !== timestampsMs.length)
      throw new MalformedInput(
        `expected as many values as timestamps, got ${values.length} and ${timestampsMs.length}`,
      );
    const series = { labels, timestampsMs, values, ...(histograms && { histograms }) };
    return monField === undefined ? series : applyMonField(series, monField);
  }

  #readTimestamps(cursor: JsonCursor): Float64Array {
    const text = cursor.peekThrough("]");
    const cached = this.#cache.find(text);
    if (cached !== undefined) {
      cursor.skip(text.length);
      return cached;
    }
    const timestampsMs = this.#parseTimestamps(cursor);
    this.#cache.add(text, timestampsMs);
    return timestampsMs;
  }

  #parseTimestamps(cursor: JsonCursor): Float64Array {
    const column = this.#timestamps;
    column.length = 0;
    cursor.expect("[", "an array of timestamps");
    if (cursor.accept("]")) return column.numbers;
    do {
      column.push(readTimestamp(cursor));
    } while (cursor.hasNext("]"));
    return column.numbers;
  }

  #readValues(cursor: JsonCursor): Float64Array {
    const column = this.#values;
    column.length = 0;
    cursor.expect("[", "an array of values");
    if (cursor.accept("]")) return column.numbers;
    let unquotedNanAt = -2;
    do {
      const number = cursor.number();
      column.push(number);
      if (!Number.isNaN(number)) continue;
      const word = cursor.peekWord();
      const value = valueOfWord(word);
      if (value === undefined) throw cursor.unexpected("a number");
      cursor.skip(word.length);
      const index = column.length - 1;
      const { numbers } = column;
      if (word === "NaN" && unquotedNanAt === index - 1) numbers[index - 1] = Number.NaN;
      else if (word === "NaN" || word === "null") bitsOf(numbers)[index] = staleMarkerBits;
      else numbers[index] = value;
      if (word === "NaN") unquotedNanAt = index;
    } while (cursor.hasNext("]"));
    return column.numbers;
  }
}

function readTimestamp(cursor: JsonCursor): number {
  const timestampMs = epochMilliseconds(cursor.number());
  if (!Number.isSafeInteger(timestampMs)) throw cursor.unexpected("milliseconds since the Unix epoch");
  return timestampMs;
}

/** Reads the native histograms of mon's export. */
function readHistograms(cursor: JsonCursor): HistogramSample[] {
  const samples: HistogramSample[] = [];
  cursor.expect("[", "an array of histograms");
  if (cursor.accept("]")) return samples;
  do {
    if (samples.length === histogramsMax)
      throw cursor.unexpected(`at most ${histogramsMax} histograms in a line`);
    cursor.expect("[", "a timestamp and a histogram in brackets");
    const timestampMs = readTimestamp(cursor);
    cursor.expect(",");
    samples.push({ timestampMs, histogram: parseExportedHistogram(cursor.skipValue().toString()) });
    cursor.expect("]");
  } while (cursor.hasNext("]"));
  return samples;
}

function readLabels(cursor: JsonCursor): LabelPair[] {
  const labels: LabelPair[] = [];
  cursor.expect("{", "an object of labels");
  if (cursor.accept("}")) return labels;
  do {
    if (labels.length === labelsMax) throw cursor.unexpected(`at most ${labelsMax} labels`);
    const name = cursor.string("the name of a label");
    cursor.expect(":");
    labels.push([name, cursor.string(`a string as the value of the label ${name.slice(0, 64)}`)]);
  } while (cursor.hasNext("}"));
  return labels;
}

/** Parses a value that is not a JSON number: NaN, an infinity, or a quoted number, as Prometheus's API writes them. */
function valueOfWord(word: string): number | undefined {
  const text = /^"(.*)"$/.exec(word)?.[1] ?? word;
  if (/^(nan|null)$/i.test(text)) return Number.NaN;
  if (/^[+-]?inf(inity)?$/i.test(text))
    return text[0] === "-" ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY;
  return /^[+-]?[\d.][\d.e+-]*$/i.test(text) && Number.isFinite(Number(text)) ? Number(text) : undefined;
}

/** A growable list of numbers whose memory is reused for each line. */
class Column {
  length = 0;
  readonly #lengthMax: number;
  #memory = new Float64Array(0);

  constructor(lengthMax: number) {
    this.#lengthMax = lengthMax;
  }

  get numbers(): Float64Array {
    return this.#memory.subarray(0, this.length);
  }

  push(number: number): void {
    if (this.length === this.#memory.length) this.#grow();
    this.#memory[this.length++] = number;
  }

  #grow(): void {
    if (this.length === this.#lengthMax)
      throw new MalformedInput(
        `expected at most ${this.length} samples, got more: split a long series into several lines`,
      );
    const larger = new Float64Array(Math.min(this.#lengthMax, Math.max(1_024, 2 * this.length)));
    larger.set(this.#memory);
    this.#memory = larger;
  }
}
