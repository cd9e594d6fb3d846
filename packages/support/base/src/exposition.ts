/**
 * Parses Prometheus's text format and OpenMetrics.
 *
 * @packageDocumentation
 */

import { InvalidInputError } from "./invalid-input.ts";

type SampleKind = "gauge" | "counter";

/** A sample as an exporter prints it. */
export interface PrintedSample {
  /** The metric name and labels, unparsed; see {@link parseSeries}. */
  readonly series: string;
  readonly value: number;
  readonly kind: SampleKind | undefined;
  /** Its own timestamp, in milliseconds since the Unix epoch. Few exporters give one. */
  readonly timestampMs: number | undefined;
}

const openMetricsTypes = [
  "counter",
  "gauge",
  "histogram",
  "gaugehistogram",
  "summary",
  "info",
  "stateset",
  "unknown",
] as const;

/** The `# TYPE`, `# HELP` and `# UNIT` of a metric family. */
export interface MetricFamily {
  readonly name: string;
  type: (typeof openMetricsTypes)[number];
  help: string;
  unit: string;
}

/** The families of a scrape beyond this number have no metadata. */
const familiesMax = 20_000;

const metricName = "[a-zA-Z_:][a-zA-Z0-9_:]*";
const quoted = String.raw`"[^"\\]*(?:\\.[^"\\]*)*"`;
const seriesPattern = new RegExp(String.raw`\s*(${metricName})?(?:\s*\{[^"}]*(?:${quoted}[^"}]*)*\})?`, "sy");
/** A value, a timestamp, and an exemplar, which is ignored. */
const valuePattern = /\s*([^\s#]+)(?:\s+([^\s#]+))?(?:\s+#\s*\{.*|\s*)$/sy;
/** A label, or a quoted metric name. */
const labelPattern = new RegExp(String.raw`\s*(?:([a-zA-Z_]\w*|${quoted})\s*=\s*)?(${quoted})\s*,?`, "sy");
const metadataPattern = new RegExp(
  String.raw`^\s*#\s+(HELP|TYPE|UNIT)\s+(${metricName}|${quoted})(?:\s(.*))?$`,
  "s",
);

/**
 * Parses one response line by line: Prometheus's text format or OpenMetrics, both with quoted UTF-8 names. It is more lenient than
 * Prometheus only where the meaning is clear: in white space, including CRLF, and in comments and exemplars.
 *
 * @see https://prometheus.io/docs/instrumenting/exposition_formats/
 */
export class TextFormat {
  /** The metadata so far, by the name of the family. */
  readonly families: Map<string, MetricFamily> = new Map();
  readonly #isOpenMetrics: boolean;
  /** The family of the last `# TYPE`. */
  #family: MetricFamily | undefined;
  #state: "empty" | "reading" | "ended" = "empty";

  constructor(isOpenMetrics: boolean) {
    this.#isOpenMetrics = isOpenMetrics;
  }

  /** Returns the sample of a line, or undefined if it has none. @throws {RangeError} if the line is invalid */
  read(line: string): PrintedSample | undefined {
    if (this.#state === "ended") throw new InvalidInputError("the response continues after # EOF");
    this.#state = "reading";
    if (/^\s*(#|$)/.test(line)) {
      this.#readComment(line.trimEnd());
      return undefined;
    }
    const { series, name, value, timeText } = splitSample(line);
    const timestampMs = timeText === undefined ? undefined : this.#parseTimestamp(timeText, line);
    return { series, value, timestampMs, kind: name === undefined ? undefined : this.#kindOf(name) };
  }

  /** Checks that the response is complete. @throws {RangeError} if it was cut off */
  end(): void {
    if (this.#isOpenMetrics && this.#state === "reading")
      throw new InvalidInputError("the response is OpenMetrics, but does not end with # EOF");
  }

  #readComment(line: string): void {
    if (this.#isOpenMetrics && line === "# EOF") this.#state = "ended";
    const [, keyword, written, text = ""] = metadataPattern.exec(line) ?? [];
    if (written === undefined) return;
    const name = unquote(written);
    const family = this.families.get(name) ?? { name, type: "unknown", help: "", unit: "" };
    if (keyword === "TYPE") {
      const wanted = text.trim() === "untyped" ? "unknown" : text.trim();
      const type = openMetricsTypes.find((each) => each === wanted);
      if (type === undefined)
        throw new InvalidInputError(`expected a metric type such as gauge, got ${line.slice(0, 200)}`);
      family.type = type;
      this.#family = family;
    } else if (keyword === "HELP") {
      family.help = unescapeText(text, this.#isOpenMetrics ? /\\[\\n"]/g : /\\[\\n]/g);
    } else if (this.#isOpenMetrics) {
      family.unit = text;
    } else {
      return;
    }
    if (this.families.size < familiesMax) this.families.set(name, family);
  }

  #parseTimestamp(text: string, line: string): number {
    // OpenMetrics has seconds with a fraction, the text format whole milliseconds.
    const time = this.#isOpenMetrics || /^\d+$/.test(text) ? parseFloat64(text) : undefined;
    if (time === undefined || !Number.isFinite(time)) throw malformed(line);
    return this.#isOpenMetrics ? Math.trunc(time * 1_000) : time;
  }

  #kindOf(name: string): SampleKind | undefined {
    const family = this.#family;
    if (family === undefined || !name.startsWith(family.name)) return undefined;
    const suffix = name.slice(family.name.length);
    switch (family.type) {
      case "gauge":
        return suffix === "" ? "gauge" : undefined;
      case "counter":
        return suffix === "" || suffix === "_total" ? "counter" : undefined;
      case "histogram":
      case "summary":
        return /^_(bucket|count|sum)$/.test(suffix) ? "counter" : undefined;
      default:
        return undefined;
    }
  }
}

/** The parts of a line that has a sample. */
export interface SampleLine extends Pick<PrintedSample, "series" | "value"> {
  /** The metric name, unless it is quoted. */
  readonly name: string | undefined;
  /** The timestamp as it is written. */
  readonly timeText: string | undefined;
}

/** Splits a line of either format that is not a comment. @throws {RangeError} if it is invalid */
export function splitSample(line: string): SampleLine {
  const [series = "", name] = matchAt(seriesPattern, line, 0) ?? [];
  const [, valueText = "", timeText] = matchAt(valuePattern, line, series.length) ?? [];
  const value = parseFloat64(valueText);
  if (value === undefined) throw malformed(line);
  return { series, name, value, timeText };
}

/**
 * Parses {@link PrintedSample.series} into labels, with the metric name as `__name__`. Labels with empty values are included.
 *
 * @throws {RangeError} if it is invalid or has no name
 */
export function parseSeries(series: string): [name: string, value: string][] {
  const brace = series.indexOf("{");
  const name = (brace < 0 ? series : series.slice(0, brace)).trim();
  const labels: [string, string][] = name === "" ? [] : [["__name__", name]];
  if (brace >= 0) {
    let position = brace + 1;
    for (
      let found = matchAt(labelPattern, series, position);
      found;
      found = matchAt(labelPattern, series, position)
    ) {
      position = labelPattern.lastIndex;
      labels.push([unquote(found[1] ?? "__name__"), unquote(found[2]!)]);
    }
    if (series.slice(position).trim() !== "}") throw malformed(series);
  }
  if (!labels.some(([label, value]) => label === "__name__" && value !== "")) throw malformed(series);
  return labels;
}

function matchAt(pattern: RegExp, line: string, position: number): RegExpExecArray | undefined {
  pattern.lastIndex = position;
  return pattern.exec(line) ?? undefined;
}

function unquote(text: string): string {
  return text.startsWith('"') ? unescapeText(text.slice(1, -1), /\\[\\n"]/g) : text;
}

function unescapeText(text: string, escapes: RegExp): string {
  return text.replace(escapes, (pair) => (pair === "\\n" ? "\n" : pair[1]!));
}

/** Parses a decimal number as Go does. Returns undefined for anything else, and for a number that overflows. */
function parseFloat64(text: string): number | undefined {
  if (/^[+-]?(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?$/i.test(text)) {
    const number = Number(text);
    return Number.isFinite(number) ? number : undefined;
  }
  if (/^[+-]?inf(inity)?$/i.test(text))
    return text[0] === "-" ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY;
  return /^nan$/i.test(text) ? Number.NaN : undefined;
}

function malformed(line: string): RangeError {
  return new InvalidInputError(`expected a sample such as up{job="a"} 1, got ${line.slice(0, 200)}`);
}
