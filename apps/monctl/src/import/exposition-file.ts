import { parseSeries, splitSample, TextFormat } from "@mon/base/exposition";
import {
  epochMilliseconds,
  type LabelPair,
  MalformedInput,
  metricNameOf,
  parseNanBits,
  type SeriesSamples,
  staleMarkerBits,
} from "@mon/prometheus/formats";
import { SampleGatherer, type SampleValue, type SeriesIdentity } from "./sample-gatherer.ts";
import { atLine, textLines } from "./text-lines.ts";

/**
 * Matches the comments in which `monctl export` writes what OpenMetrics cannot express: a stale marker with its series and
 * timestamp, or the bits of the NaNs that follow.
 */
const exportNote = /^# HELP mon_(stale|nan)_\d+ (.*)$/s;

/**
 * Reads Prometheus's text format or OpenMetrics. Every sample must have a timestamp, whose magnitude shows whether it is in
 * milliseconds (Prometheus) or seconds (OpenMetrics). `# EOF` is ignored, because files may have been concatenated.
 *
 * @throws {MalformedInput} that names the line
 */
export async function* readExposition(
  chunks: AsyncIterable<Buffer>,
): AsyncGenerator<SeriesSamples, void, void> {
  const parser = new ExpositionParser();
  for await (const lines of textLines(chunks)) {
    for (const { number, text } of lines) atLine(number, () => parser.read(text));
    if (parser.samples.isFull) yield* parser.samples.drain();
  }
  yield* parser.samples.drain();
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
  readonly samples = new SampleGatherer();
  /** Parses only the metadata comments, such as `# HELP` and `# TYPE`. */
  readonly #comments = new TextFormat(true);
  #nan: SampleValue = Number.NaN;

  read(line: string): void {
    const text = line.trim();
    if (text === "" || text === "# EOF") return;
    if (!text.startsWith("#")) {
      const { series, value, timeText } = splitSample(text);
      this.#add(series, timeText, Number.isNaN(value) ? this.#nan : value);
      return;
    }
    const [, kind, note = ""] = exportNote.exec(text) ?? [];
    if (kind === undefined) this.#comments.read(text);
    else if (kind === "nan") this.#nan = parseNanBits(note);
    else {
      const sample = note.replace(/\\([\\n"])/g, (_, character) => (character === "n" ? "\n" : character));
      const split = sample.lastIndexOf(" ");
      this.#add(sample.slice(0, split), sample.slice(split + 1), staleMarkerBits);
    }
  }

  #add(series: string, timeText: string | undefined, value: SampleValue): void {
    if (timeText === undefined)
      throw new MalformedInput(
        `the sample ${series.slice(0, 100)} has no timestamp: an import needs one after each value`,
      );
    const time = /^[+-]?[\d.]+(e[+-]?\d+)?$/i.test(timeText) ? Number(timeText) : Number.NaN;
    const timestampMs = epochMilliseconds(time);
    if (!Number.isSafeInteger(timestampMs))
      throw new MalformedInput(
        `expected seconds or milliseconds since the Unix epoch, got ${timeText.slice(0, 100)}`,
      );
    this.samples.add(series, () => this.#identify(series), timestampMs, value);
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

/** Reverses the `values` escaping scheme, in which Prometheus and mon write names that the classic syntax does not allow. */
function unescapeName(name: string): string {
  if (!name.startsWith("U__")) return name;
  return name
    .slice(3)
    .replace(/_([\da-f]{1,6})?_/gi, (_, code) =>
      code === undefined ? "_" : String.fromCodePoint(Number.parseInt(code, 16)),
    );
}
