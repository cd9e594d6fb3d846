/** The text forms of a histogram: how Prometheus prints one, and how its test files write one. */
import { formatNumber, parseNumber } from "../syntax/literals.ts";
import { combined } from "./arithmetic.ts";
import { type HistogramBucket, populatedBuckets } from "./buckets.ts";
import { customBucketsSchema, type Histogram, ResetHint } from "./histogram.ts";

/** Formats a histogram as Prometheus does in labels and templates: `{count:3, sum:4, (0.5,1]:1, (1,2]:2}`. */
export function formatHistogram(histogram: Histogram): string {
  const textOf = ({ lower, upper, includesLower, includesUpper, count }: HistogramBucket): string =>
    `, ${includesLower ? "[" : "("}${formatShort(lower)},${formatShort(upper)}${includesUpper ? "]" : ")"}:${formatShort(count)}`;
  const buckets = populatedBuckets(histogram).map(textOf).join("");
  return `{count:${formatShort(histogram.count)}, sum:${formatShort(histogram.sum)}${buckets}}`;
}

/** Formats a number as Go's `%g` does. */
export function formatShort(value: number): string {
  const magnitude = Math.abs(value);
  const isPlain = value === 0 || !Number.isFinite(value) || (magnitude >= 1e-4 && magnitude < 1e6);
  return isPlain ? formatNumber(value) : value.toExponential().replace(/(?<=e[+-])\d$/, "0$&");
}

const hints: ReadonlyMap<string, ResetHint> = new Map([
  ["unknown", ResetHint.unknown],
  ["reset", ResetHint.reset],
  ["not_reset", ResetHint.noReset],
  ["gauge", ResetHint.gauge],
]);

const keys =
  "schema count sum z_bucket z_bucket_w buckets offset n_buckets n_offset custom_values counter_reset_hint".split(
    " ",
  );

/** Parses a histogram such as `{{schema:1 count:3 sum:4 buckets:[1 2]}}`. @throws {SyntaxError} */
export function parseHistogram(text: string): Histogram {
  const fields = fieldsOf(text);
  const invalid = (key: string, expected: string): SyntaxError =>
    new SyntaxError(`expected ${key} to be ${expected}, got ${fields.get(key)}`);
  const number = (key: string, value = fields.get(key) ?? "0"): number => {
    if (/^[+-]?(?:inf|nan|(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?)$/i.test(value)) return parseNumber(value);
    throw invalid(key, "numeric");
  };
  const list = (key: string): number[] => {
    const value = fields.get(key) ?? "[]";
    if (!value.startsWith("[")) throw invalid(key, "a list such as [1 2]");
    return (value.slice(1, -1).match(/\S+/g) ?? []).map((item) => number(key, item));
  };
  const indexes = (key: string, counts: readonly number[]): number[] => {
    const offset = number(key);
    if ((offset | 0) !== offset) throw invalid(key, "a 32-bit integer");
    return counts.map((_, i) => offset + i);
  };
  const schema = number("schema");
  if (schema !== customBucketsSchema && !(Number.isInteger(schema) && schema >= -4 && schema <= 8))
    throw invalid("schema", `an integer from -4 to 8, or ${customBucketsSchema} for custom buckets`);
  const zeroThreshold = number("z_bucket_w");
  if (!(zeroThreshold >= 0)) throw invalid("z_bucket_w", "at least 0");
  const customBounds = list("custom_values");
  if (customBounds.some((bound, i) => i > 0 && !(bound > customBounds[i - 1]!)))
    throw invalid("custom_values", "ascending");
  const resetHint = hints.get(fields.get("counter_reset_hint") ?? "unknown");
  if (resetHint === undefined) throw invalid("counter_reset_hint", `one of ${[...hints.keys()].join(", ")}`);
  const [positive, negative] = [list("buckets"), list("n_buckets")];
  return {
    layout: {
      schema,
      zeroThreshold,
      customBounds,
      positiveIndexes: indexes("offset", positive),
      negativeIndexes: indexes("n_offset", negative),
    },
    resetHint,
    count: number("count"),
    sum: number("sum"),
    zeroCount: number("z_bucket"),
    buckets: [...positive, ...negative],
  };
}

function fieldsOf(text: string): Map<string, string> {
  const fields = new Map<string, string>();
  let rest = /^\{\{([^{}]*)\}\}$/.exec(text.trim())?.[1]?.trim();
  while (rest !== "") {
    const [field, key = "", value = ""] = /^(\w+):\s*(\[[^\]]*\]|[^\s[]+)\s*/.exec(rest ?? "") ?? [];
    if (field === undefined)
      throw new SyntaxError(`expected a histogram such as {{count:3 sum:4 buckets:[1 2]}}, got ${text}`);
    if (!keys.includes(key)) throw new SyntaxError(`a histogram has no field ${key}: use ${keys.join(", ")}`);
    if (fields.has(key)) throw new SyntaxError(`the histogram has the field ${key} twice`);
    fields.set(key, value);
    rest = rest!.slice(field.length);
  }
  return fields;
}

/** Yields the histograms of `{{…}}`, of `{{…}}x3` (4 equal ones), or of `{{…}}+{{…}}x3` (4 that grow). @throws {SyntaxError} */
export function* parseHistogramSequence(text: string): Generator<Histogram> {
  const [, first = text, sign, second, times = "0"] =
    /^(\{\{[^{}]*\}\})(?:([+-])(\{\{[^{}]*\}\}))?x(\d+)$/.exec(text) ?? [];
  const step = second === undefined ? undefined : parseHistogram(second);
  let histogram: Histogram | undefined = parseHistogram(first);
  yield histogram;
  for (let i = 0; i < Number(times); i++) {
    if (step !== undefined) histogram = combined(histogram, step, sign === "+" ? 1 : -1);
    if (histogram === undefined)
      throw new SyntaxError(`exponential and custom buckets cannot be combined in ${text}`);
    yield histogram;
  }
}
