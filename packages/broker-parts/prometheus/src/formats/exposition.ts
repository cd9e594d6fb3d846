import { parseSeries, splitSample, TextFormat } from "@mon/base/internal";
import { parseExportedHistogram } from "./exported-histogram.ts";
import { SampleGatherer, type SampleValue, type SeriesIdentity } from "./sample-gatherer.ts";
import {
  epochMilliseconds,
  type LabelPair,
  MalformedInput,
  metricNameOf,
  parseNanBits,
  type SeriesSamples,
  staleMarkerBits,
} from "./series-samples.ts";
import { atLine, textLines } from "./text-lines.ts";

/**
 * Matches the comments in which `monctl export` writes what OpenMetrics cannot express: a stale marker or a native histogram
 * with its series and timestamp, or the bits of the NaNs that follow.
 */
const exportNote = /^# HELP mon_(stale|histogram|nan)_\d+ (.*)$/s;

/** Options of {@link readExposition}. */
export interface ExpositionOptions {
  /** The timestamp of samples that have none. By default such a sample is an error. */
  readonly defaultTimestampMs?: number;
  /** The longest line. Default 16 MiB. The reader buffers about eight times as much text of series, and as much of metadata. */
  readonly lineBytesMax?: number;
}

/**
 * Reads Prometheus's text format or OpenMetrics. The magnitude of a timestamp shows whether it is in
 * milliseconds (Prometheus) or seconds (OpenMetrics). `# EOF` is ignored, because files may have been concatenated.
 *
 * @throws {MalformedInput} that names the line, after the samples that were parsed before it
 */
export async function* readExposition(
  chunks: AsyncIterable<Buffer>,
  { defaultTimestampMs, lineBytesMax = 16 * 1_048_576 }: ExpositionOptions = {},
): AsyncGenerator<SeriesSamples, void, void> {
  const parser = new ExpositionParser(defaultTimestampMs, 8 * lineBytesMax);
  try {
    for await (const lines of textLines(chunks, lineBytesMax)) {
      for (const { number, text } of lines) atLine(number, () => parser.read(text));
      if (parser.isFull) yield* parser.drain();
    }
  } catch (error) {
    if (error instanceof MalformedInput) yield* parser.drain();
    throw error;
  }
  yield* parser.drain();
}

/** Whether a line is a sample of these formats. */
export function isSampleLine(line: string): boolean {
  try {
    return parseSeries(splitSample(line).series).length > 0;
  } catch {
    return false;
  }
}

class ExpositionParser {
  readonly #samples = new SampleGatherer();
  /** Parses only the metadata comments, such as `# HELP` and `# TYPE`. */
  readonly #comments = new TextFormat(true);
  #nan: SampleValue = Number.NaN;
  readonly #defaultTimestampMs: number | undefined;
  readonly #bufferedLengthMax: number;
  /** The length of the lines that buffered series and metadata were parsed from. A substring keeps its whole line in memory. */
  readonly #bufferedLength = { series: 0, comments: 0 };

  constructor(defaultTimestampMs: number | undefined, bufferedLengthMax: number) {
    this.#defaultTimestampMs = defaultTimestampMs;
    this.#bufferedLengthMax = bufferedLengthMax;
  }

  get isFull(): boolean {
    const { series, comments } = this.#bufferedLength;
    return this.#samples.isFull || Math.max(series, comments) >= this.#bufferedLengthMax;
  }

  /** Yields the buffered series, and evicts the metadata of families that had no samples if there is too much of it. */
  *drain(): Generator<SeriesSamples, void, void> {
    yield* this.#samples.drain();
    this.#bufferedLength.series = 0;
    if (this.#bufferedLength.comments < this.#bufferedLengthMax) return;
    const { families } = this.#comments;
    // The samples of the last family may still follow.
    for (const name of [...families.keys()].slice(0, -1)) families.delete(name);
    this.#bufferedLength.comments = 0;
  }

  read(line: string): void {
    const text = line.trim();
    if (text === "" || text === "# EOF") return;
    if (!text.startsWith("#")) {
      const { series, value, timeText } = splitSample(text);
      this.#add(line, series, timeText, Number.isNaN(value) ? this.#nan : value);
      return;
    }
    const [, kind, note = ""] = exportNote.exec(text) ?? [];
    if (kind === undefined) {
      this.#comments.read(text);
      this.#bufferedLength.comments += line.length;
    } else if (kind === "nan") this.#nan = parseNanBits(note);
    else {
      const sample = note.replace(/\\([\\n"])/g, (_, character) => (character === "n" ? "\n" : character));
      const end = kind === "stale" ? sample.length : sample.lastIndexOf(" ");
      const split = sample.lastIndexOf(" ", end - 1);
      const value = kind === "stale" ? staleMarkerBits : parseExportedHistogram(sample.slice(end + 1));
      this.#add(line, sample.slice(0, split), sample.slice(split + 1, end), value);
    }
  }

  #add(line: string, series: string, timeText: string | undefined, value: SampleValue): void {
    const timestampMs = timeText === undefined ? this.#defaultTimestampMs : parseEpochTime(timeText);
    if (timestampMs === undefined)
      throw new MalformedInput(
        `the sample ${series.slice(0, 100)} has no timestamp: an import needs one after each value`,
      );
    const identify = (): SeriesIdentity => {
      this.#bufferedLength.series += line.length;
      return this.#identify(series);
    };
    this.#samples.add(series, identify, timestampMs, value);
  }

  #identify(series: string): SeriesIdentity {
    const written = parseSeries(series);
    const labels = written.map(
      ([name, value]): LabelPair => [unescapeName(name), name === "__name__" ? unescapeName(value) : value],
    );
    const { families } = this.#comments;
    const name = metricNameOf(written);
    const family = families.get(name) ?? families.get(name.replace(/_(total|info|bucket|count|sum)$/, ""));
    if (family === undefined) return { labels };
    // The first series of a family carries its description.
    families.delete(family.name);
    return { labels, metadata: { ...family, name: unescapeName(family.name) } };
  }
}

/** Parses a Unix time into milliseconds. @throws {MalformedInput} */
export function parseEpochTime(text: string): number {
  const timestampMs = epochMilliseconds(/^[+-]?[\d.]+(e[+-]?\d+)?$/i.test(text) ? Number(text) : Number.NaN);
  if (Number.isSafeInteger(timestampMs)) return timestampMs;
  throw new MalformedInput(
    `expected seconds or milliseconds since the Unix epoch, got ${text.slice(0, 100)}`,
  );
}

/** Reverses the `values` escaping scheme, in which Prometheus and mon write names that the classic syntax does not allow. */
function unescapeName(name: string): string {
  if (!name.startsWith("U__")) return name;
  return name.slice(3).replace(/_([\da-f]{1,6})?_/gi, (_, code) => {
    if (code === undefined) return "_";
    const codePoint = Number.parseInt(code, 16);
    if (codePoint > 0x10ffff) throw new MalformedInput(`a name has the invalid code point ${code}`);
    return String.fromCodePoint(codePoint);
  });
}
