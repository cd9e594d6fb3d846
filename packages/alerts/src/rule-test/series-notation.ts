import { Labels } from "@mon/promql";
import type { Histogram } from "@mon/promql/histograms";
import { isUtf8Name, parseHistogramSequence, parseNumber, parseString } from "@mon/promql/internal";

const string = String.raw`"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|${"`[^`]*`"}`;
/** `name="value"`, `"quoted.name"="value"`, or a quoted metric name alone. */
const labelPattern = new RegExp(
  String.raw`^(?:(?:([a-zA-Z_]\w*)|(${string}))\s*=\s*)?(${string})\s*(?:,\s*|$)`,
);

/** Parses a series such as `up{job="api"}` or `{"http.requests", "service.name"="api"}`. @throws {SyntaxError} */
export function parseMetric(text: string): Labels {
  const [whole, name, body = ""] = /^\s*([a-zA-Z_:][\w:]*)?\s*(?:\{([\s\S]*)\})?\s*$/.exec(text) ?? [];
  const invalid = (): SyntaxError => new SyntaxError(`expected a series such as up{job="api"}, got ${text}`);
  if (whole === undefined) throw invalid();
  const labels = new Map<string, string>(name === undefined ? [] : [["__name__", name]]);
  let rest = body.trim();
  while (rest !== "") {
    const [item, plain, quoted, value] = labelPattern.exec(rest) ?? [];
    const label = plain ?? (quoted === undefined ? "__name__" : parseString(quoted));
    if (item === undefined || !isUtf8Name(label) || labels.has(label)) throw invalid();
    labels.set(label, parseString(value!));
    rest = rest.slice(item.length);
  }
  return Labels.from(labels);
}

/** The value of an input series at one step. */
type SeriesValue = number | "missing" | "stale";

/** The samples of an input series, one for each step. */
export interface InputValues {
  readonly values: readonly SeriesValue[];
  /** The native histograms by step. Their entries in `values` are `missing`. */
  readonly histograms?: ReadonlyMap<number, Histogram>;
}

/** Maximum number of values in one series. */
const valuesMax = 10_000_000;
const histogramsMax = 100_000;

const digits = String.raw`\d+(?:_\d+)*`;
/** Hexadecimal is not supported, because `0x10` means a zero repeated ten more times. */
const number = String.raw`(?:(?:${digits}(?:\.(?:${digits})?)?|\.${digits})(?:[eE][+-]?${digits})?|[iI][nN][fF]|[nN][aA][nN])`;
const itemPattern = new RegExp(`^(?:(_)|(stale)|([+-]?${number})([+-]${number})?)(?:x(\\d+))?$`);

/**
 * Parses promtool's series notation: `1 2.5 _ stale`, `5x3` for 5 5 5 5, `0+10x3` for 0 10 20 30, and the same
 * with native histograms such as `{{count:1 sum:2 buckets:[1]}}`.
 *
 * @throws {SyntaxError}
 */
export function parseValues(text: string): InputValues {
  const histograms = new Map<number, Histogram>();
  const values: SeriesValue[] = [];
  for (const item of text.match(/(?:\{\{[^{}]*\}\}|\S)+/g) ?? []) {
    if (item.startsWith("{{")) {
      for (const histogram of parseHistogramSequence(item)) {
        if (histograms.size === histogramsMax)
          throw new SyntaxError(`expected at most ${histogramsMax} histograms`);
        histograms.set(values.length, histogram);
        values.push("missing");
      }
      continue;
    }
    const [whole, missing, stale, start, step, times] = itemPattern.exec(item) ?? [];
    if (whole === undefined || (step !== undefined && times === undefined)) {
      throw new SyntaxError(`expected values such as 1, _, stale, 5x3 or 0+10x3, got ${item}`);
    }
    const count = missing === undefined ? Number(times ?? 0) + 1 : Number(times ?? 1);
    if (values.length + count > valuesMax) throw new SyntaxError(`expected at most ${valuesMax} values`);
    let value = start === undefined ? 0 : parseNumber(start);
    const added = step === undefined ? 0 : parseNumber(step);
    for (let i = 0; i < count; i++) {
      values.push(missing !== undefined ? "missing" : stale !== undefined ? "stale" : value);
      // Summed as promtool does, so that the last digits are the same.
      value += added;
    }
  }
  return histograms.size === 0 ? { values } : { values, histograms };
}
