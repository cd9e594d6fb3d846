import fc from "fast-check";
import { Labels, type SeriesSamples } from "../../src/index.ts";

/** When the samples begin, in milliseconds since the Unix epoch. */
export const dataStartMs = 1_700_000_000_000;
/** The time span of the samples. */
const dataRangeMs = 7_200_000;

/**
 * Series of counters with resets, of gauges with gaps, and of histograms. Samples are 15 s apart and 7 ms off whole seconds, so that none
 * is at the edge of a window: Prometheus 2 and 3 do not agree on these.
 */
export function sampleSeries(): SeriesSamples[] {
  const series: SeriesSamples[] = [];
  for (const [index, [host, dev]] of [
    ["a", "x"],
    ["a", "y"],
    ["b", "x"],
    ["b", "y"],
    ["c", "x"],
  ].entries()) {
    const labels = { host: host!, dev: dev! };
    series.push(
      seriesOf(
        { __name__: "requests_total", ...labels },
        (i) => 1_000 * (index + 1) + ((i * (index + 3)) % 700),
      ),
      seriesOf({ __name__: "errors_total", ...labels, kind: index % 2 === 0 ? "read" : "write" }, (i) =>
        i % (40 + index) < 3 ? undefined : 500 + ((i * index) % 333),
      ),
      seriesOf({ __name__: "temperature", ...labels }, (i) =>
        i > 100 + index * 50 && i < 140 + index * 50
          ? undefined
          : Math.round(100 * Math.sin(i / 20 + index)) / 4,
      ),
    );
  }
  for (const host of ["a", "b"]) {
    series.push(seriesOf({ __name__: "limit", host }, () => (host === "a" ? 5 : 12.5)));
    for (const [rank, le] of ["0.1", "0.5", "2", "+Inf"].entries()) {
      series.push(
        seriesOf({ __name__: "latency_bucket", host, le }, (i) => 100 + i * (rank + 1) * (rank + 1)),
      );
    }
  }
  return series;
}

function seriesOf(
  labels: Record<string, string>,
  valueAt: (index: number) => number | undefined,
): SeriesSamples {
  const samples = Array.from(
    { length: dataRangeMs / 15_000 },
    (_, i) => [dataStartMs + i * 15_000 + 7, valueAt(i)] as const,
  );
  const kept = samples.filter((sample): sample is readonly [number, number] => sample[1] !== undefined);
  return {
    labels: Labels.from(Object.entries(labels)),
    timestampsMs: Float64Array.from(kept, ([timestampMs]) => timestampMs),
    values: Float64Array.from(kept, ([, value]) => value),
  };
}

const names = ["requests_total", "errors_total", "temperature", "limit", "latency_bucket"];
const conditions = ["", "", "", `{host="a"}`, `{host!="b"}`, `{dev=~"x|z"}`, `{host!~"a|b"}`, `{dev=""}`];
const durations = ["1m", "2m", "5m", "10m", "45s"];
const offsets = [
  "",
  "",
  "",
  " offset 3m",
  " offset -2m",
  " @ 1700003600.5",
  " @ end()",
  " @ start() offset 1m",
];
const overTime =
  "avg changes count delta deriv idelta irate last max min present resets stddev stdvar sum".split(" ");
const mathematical = "abs ceil floor ln log10 log2 sgn sqrt sin cos tan atan deg rad".split(" ");
const simpleAggregations = "avg count group max min stddev stdvar sum".split(" ");
const groupings = [
  "",
  "",
  " by (host)",
  " by (dev)",
  " without (dev)",
  " by (host, dev)",
  " without (host, le)",
];
const operators = ["+", "-", "*", "/", "%", "^", "==", "!=", ">", "<", ">=", "<=", "> bool", "== bool"];
const matchings = [
  "",
  "",
  " on (host, dev)",
  " ignoring (kind)",
  " on (host) group_left ()",
  " on (host) group_right (dev)",
];

function windowName(name: string): string {
  return /^(?:changes|delta|deriv|idelta|increase|irate|rate|resets)$/.test(name)
    ? name
    : `${name}_over_time`;
}

const selector = fc
  .tuple(fc.constantFrom(...names), fc.constantFrom(...conditions))
  .map(([name, condition]) => name + condition);

/** Queries that can fail only because of vector matching. */
const anyQuery: fc.Arbitrary<string> = fc.letrec<{ vector: string; scalar: string }>((tie) => ({
  scalar: fc.oneof(
    { depthSize: "small", withCrossShrink: true },
    fc.constantFrom("1", "2.5", "0.9", "-3", "100", "time() / 1e9"),
    tie("vector").map((vector) => `scalar(${vector})`),
  ),
  vector: fc.oneof(
    { depthSize: "small", withCrossShrink: true },
    fc.tuple(selector, fc.constantFrom(...offsets)).map(([name, offset]) => name + offset),
    fc
      .tuple(
        fc.constantFrom(...overTime),
        selector,
        fc.constantFrom(...durations),
        fc.constantFrom(...offsets),
      )
      .map(([name, of, duration, offset]) => `${windowName(name)}(${of}[${duration}]${offset})`),
    fc
      .tuple(
        selector,
        fc.constantFrom(...durations),
        fc.constantFrom("quantile_over_time(0.3, ", "predict_linear("),
      )
      .map(([of, duration, call]) =>
        call.startsWith("quantile") ? `${call}${of}[${duration}])` : `${call}${of}[${duration}], 600)`,
      ),
    fc
      .tuple(fc.constantFrom(...overTime), tie("vector"), fc.constantFrom(":1m", ":30s", ":"))
      .map(([name, of, step]) => `${windowName(name)}((${of})[7m${step}])`),
    fc.tuple(fc.constantFrom(...mathematical), tie("vector")).map(([name, of]) => `${name}(${of})`),
    fc
      .tuple(fc.constantFrom(...simpleAggregations), fc.constantFrom(...groupings), tie("vector"))
      .map(([name, grouping, of]) => `${name}${grouping} (${of})`),
    fc
      .tuple(
        fc.constantFrom("topk(2, ", "bottomk(1, "),
        fc.constantFrom(...groupings),
        // Ties may be broken either way, so this uses a metric without equal values.
        fc.constantFrom(...conditions),
      )
      .map(([call, grouping, condition]) => `${call}requests_total${condition})${grouping}`),
    fc
      .tuple(fc.constantFrom(...groupings), tie("vector"))
      .map(([grouping, of]) => `quantile(0.4, ${of})${grouping}`),
    fc
      .tuple(
        fc.constantFrom("rate", "increase"),
        // Prometheus 2 extrapolates counters that were near 0 shortly before a window further than Prometheus 3.
        fc.constantFrom("requests_total", "errors_total"),
        fc.constantFrom(...conditions),
        fc.constantFrom(...durations),
        fc.constantFrom(...offsets),
      )
      .map(
        ([name, metric, condition, duration, offset]) =>
          `${name}(${metric}${condition}[${duration}]${offset})`,
      ),
    fc
      .tuple(tie("vector"), fc.constantFrom(...operators), fc.constantFrom(...matchings), tie("vector"))
      .map(([left, operator, matching, right]) => `(${left}) ${operator}${matching} (${right})`),
    fc
      .tuple(
        tie("vector"),
        fc.constantFrom("and", "or", "unless"),
        fc.constantFrom("", " on (host)", " ignoring (kind)"),
        tie("vector"),
      )
      .map(([left, operator, matching, right]) => `(${left}) ${operator}${matching} (${right})`),
    fc
      .tuple(tie("vector"), fc.constantFrom(...operators), tie("scalar"))
      .map(([left, operator, right]) => `(${left}) ${operator} ${right}`),
    fc
      .tuple(fc.constantFrom(...durations), fc.constantFrom("0.5", "0.99", "0", "1"))
      .map(
        ([duration, share]) =>
          `histogram_quantile(${share}, sum by (le) (rate(latency_bucket[${duration}])))`,
      ),
    tie("vector").map((of) => `label_replace(${of}, "host", "$1-$0", "host", "(.).*")`),
    tie("vector").map((of) => `label_join(${of}, "both", "/", "host", "dev")`),
    tie("vector").map((of) => `clamp(round(${of}, 0.5), -10, 1000)`),
    tie("vector").map((of) => `absent(${of})`),
    tie("vector").map((of) => `-(${of})`),
  ),
})).vector;

/**
 * Random queries without nested subqueries. Their windows start exactly at a step, which Prometheus 2.42 includes and
 * Prometheus 3 excludes.
 */
export const randomQuery: fc.Arbitrary<string> = anyQuery.filter((query) => query.split("[7m:").length <= 2);
