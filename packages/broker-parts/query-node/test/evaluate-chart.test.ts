import { Labels, type SeriesSamples, type SeriesSource } from "@mon/promql";
import { expandIntervals, maskIntervals } from "@mon/promql/internal";
import { expect, it } from "vitest";
import { evaluateChart } from "../src/charts/evaluate-chart.ts";

const minuteMs = 60_000;
const hourMs = 60 * minuteMs;
const endMs = Date.UTC(2026, 0, 31, 14, 33, 30);
const eventMs = Date.UTC(2026, 0, 31, 3, 9);

/** Half a day of a series. @param valueAt - undefined leaves a sample out */
function seriesOf(
  valueAt: (timeMs: number) => number | undefined,
  intervalMs = 15_000,
  instance = "a",
): SeriesSamples {
  const all = Array.from({ length: (12 * hourMs) / intervalMs }, (_, i) => endMs - i * intervalMs).reverse();
  const timestampsMs = Float64Array.from(all.filter((timeMs) => valueAt(timeMs) !== undefined));
  const labels = Labels.from(Object.entries({ __name__: "x", instance }));
  return { labels, timestampsMs, values: timestampsMs.map((timeMs) => valueAt(timeMs)!) };
}

/** Evaluates 240 steps. By default they span 480 days, which is too long for an evaluation at each sample. */
async function chartOf(
  template: string,
  all: SeriesSamples[],
  stepMs = 48 * hourMs,
  samplesMax = 50_000_000,
) {
  const source: SeriesSource = {
    async *select({ matchers, afterMs, untilMs }) {
      // A store's batches may be empty.
      yield [];
      yield all.flatMap(({ labels, timestampsMs, values }) => {
        const isSelected = matchers.every(({ label, type, value }) =>
          type === "="
            ? labels.get(label) === value
            : new RegExp(`^(?:${value})$`).test(labels.get(label)) === (type === "=~"),
        );
        if (!isSelected) return [];
        const isRead = (_: number, i: number) => timestampsMs[i]! > afterMs && timestampsMs[i]! <= untilMs;
        const read = { labels, timestampsMs: timestampsMs.filter(isRead), values: values.filter(isRead) };
        return read.values.length > 0 ? read : [];
      });
    },
  };
  const rangeMs = 240 * stepMs;
  const at = { startMs: Math.ceil((endMs - rangeMs) / stepMs) * stepMs, endMs, stepMs };
  const memory = { hold() {}, release() {} };
  const options = { signal: new AbortController().signal, breathe: async () => {}, memory, samplesMax };
  const { value, series = [] } = await evaluateChart(
    { template, query: maskIntervals(template), at, rangeMs, keepsPeaks: true },
    { source, options, cached: [], workers: [] },
  );
  return { ...value, series, values: series.flatMap(({ values }) => [...values]) };
}

const once = (value: number, atMs = eventMs) => seriesOf((timeMs) => (timeMs === atMs ? value : 1));
const burst = seriesOf((timeMs) => (timeMs < eventMs ? 10_000 : 11_500));

it.each([
  ["x", once(9), 9],
  ["x", once(0), 0],
  ["x", once(9, endMs - 15_000), 9],
  ["x offset 1h", once(9), 9],
  ["last_over_time(x[1d])", once(9), 9],
  ["max by (instance) (x)", once(9), 9],
  ["min(x)", once(0), 0],
  ["max_over_time(x[30s])", once(9), 9],
  ["x / (2 * 5)", once(90), 9],
  ["max(100 - x)", once(0), 100],
  ["min(-x)", once(9), -9],
  ["min(-2 * x)", once(9), -18],
  ["irate(x[5m])", burst, 100],
  ["irate(x[5m]) * 8", burst, 800],
  ["increase(x[1m])", burst, 2_000],
])("a long range of %s shows a single sample (%#)", async (query, stored, expected) => {
  const { series, values, warnings } = await chartOf(query, [stored]);
  expect(warnings).toEqual([]);
  expect(series).toHaveLength(1);
  expect(values).toContain(expected);
});

it.each(["sum(rate(x[$__rate_interval]))", "rate(x[30s])"])("%s leaves no increase out", async (query) => {
  expect(Math.max(...(await chartOf(query, [burst])).values)).toBeGreaterThan(5);
});

it("a peak in the last step distorts neither the last value nor the mean", async () => {
  const { statistics } = await chartOf("x", [once(9, endMs - 15_000)]);
  expect(statistics).toEqual([{ last: 1, min: 1, max: 9, mean: expect.closeTo(1, 1) }]);
});

it("a trend keeps the values at the ends of its steps", async () => {
  const [line] = (await chartOf("x", [seriesOf((timeMs) => timeMs)], minuteMs)).series;
  expect(line!.values.slice(1)).toEqual(line!.timestampsMs.slice(1));
});

it("a sum does not add a series to its successor", async () => {
  const before = seriesOf((timeMs) => (timeMs < eventMs ? 1 : undefined));
  const after = seriesOf((timeMs) => (timeMs > eventMs + 5 * minuteMs ? 1 : undefined), 15_000, "b");
  expect(new Set((await chartOf("sum(x)", [before, after], 900 * hourMs)).values)).toEqual(new Set([1]));
});

it.each([4, 10, 60])("20 minutes have no gaps if samples are %i minutes apart", async (minutes) => {
  const stored = seriesOf((timeMs) => timeMs / 1_000, minutes * minuteMs);
  for (const query of ["x", "rate(x[$__rate_interval])"])
    expect((await chartOf(query, [stored], 5_000)).values).toHaveLength(241);
});

it("an outage is a gap, and not the sample interval", async () => {
  const stored = seriesOf((timeMs) => (Math.abs(timeMs - endMs + 2 * hourMs) < hourMs ? undefined : 1));
  const { sampling, values } = await chartOf("x", [stored], minuteMs);
  expect(sampling).toMatchObject({ intervalMs: 15_000, lastSampleMs: endMs, selectors: ["x"] });
  expect(values.length).toBeLessThan(130);
});

it("a series that reports rarely does not hide the outage of another", async () => {
  const stopped = seriesOf((timeMs) => (timeMs < endMs - hourMs ? 1 : undefined));
  const { series } = await chartOf("x", [stopped, seriesOf(() => 1, hourMs, "b")], minuteMs);
  expect(series[0]!.timestampsMs.at(-1)).toBeLessThan(endMs - 50 * minuteMs);
});

it.each([
  ["rate(x[$__rate_interval])", 0],
  ["rate(x[1m])", 0],
  ["sum(rate(x[$__rate_interval]))", 2],
  ["2 * max(rate(x[$__rate_interval] offset 1m)) - max(rate(x[$__rate_interval] offset 1m))", 0],
])("hosts that report rarely do not flatten the peak of another in %s", async (query, added) => {
  const steady = (minutes: number, instance: string) =>
    seriesOf((timeMs) => timeMs / 1_000, minutes * minuteMs, instance);
  for (const stepMs of [5 * minuteMs, 6 * hourMs]) {
    const alone = await chartOf(query, [burst], stepMs);
    const mixed = await chartOf(query, [burst, steady(8, 'c++ ("\\'), steady(2, ".")], stepMs);
    expect(mixed.warnings).toEqual([]);
    expect(Math.max(...mixed.values)).toBeCloseTo(Math.max(...alone.values) + added);
  }
});

it.each([250, 500])("counts each of %i hosts once if half of them report rarely", async (length) => {
  const all = Array.from({ length }, (_, i) =>
    seriesOf(() => 1, (i % 2 === 0 ? 2 : 10) * minuteMs, `host-${i}.example.org:9100`),
  );
  const { values, warnings } = await chartOf("count(rate(x[$__rate_interval]))", all, 5_000);
  expect([new Set(values), warnings]).toEqual([new Set([length]), []]);
});

it("reads a selector that follows one with too many series to examine", async () => {
  const all = Array.from({ length: 5_001 }, (_, i) => seriesOf(() => 1, 12 * hourMs, `${i}`));
  expect((await chartOf('count(x) + count(x{instance="7"})', all, 1_000)).values).toEqual([5_002]);
});

it("warns if there are too many series to cover each step with a short range", async () => {
  const all = Array.from({ length: 5_001 }, (_, i) => seriesOf(() => 1, 12 * hourMs, `${i}`));
  const warningsOf = async (query: string) => (await chartOf(query, all, hourMs)).warnings;
  expect(await warningsOf("max(irate(x[5m]))")).toEqual([expect.stringContaining("may be missing")]);
  expect(await warningsOf("max(rate(x[5m]))")).toEqual([]);
});

it("a unit may follow a numeric variable", async () => {
  const { sampling } = await chartOf(`increase(x[\${__range_s}s])`, [burst], 15_000);
  expect(sampling?.query).toBe("increase(x[3600s])");
});

it("warns if the limits allow only the plain query", async () => {
  const { warnings, values } = await chartOf("x", [once(9)], 3 * hourMs, 5_000);
  expect(warnings).toEqual([expect.stringContaining("peaks between steps may be missing")]);
  expect(values).toContain(1);
});

it("expands variables as Grafana does, except in strings", () => {
  const query = `x{a="$__range"}[$__rate_interval] \${__interval} $__range_s $__interval_ms $__other`;
  expect(expandIntervals(query, { stepMs: minuteMs, rangeMs: hourMs, sampleIntervalMs: 15_000 })).toBe(
    'x{a="$__range"}[75s] 1m 3600 60000 $__other',
  );
  expect(maskIntervals(query)).toHaveLength(query.length);
});

it.each([
  ["sum(increase(x[$__interval]))", 120_000, 120],
  ["increase(x[$__interval] offset 1m)", 15_000, 15],
  ["increase(x[$__interval]) / $__interval_s", 1_000, 1],
  ["increase(x[$__rate_interval])", 120_000, 135],
  ["count_over_time(x[$__interval])", 120_000, 8],
  ["changes(x[$__interval])", 15_000, 1],
  ["rate(x[$__interval]) + irate(x[$__interval])", 15_000, 2],
])("gives %s with steps of %i ms the value %d", async (query, stepMs, expected) => {
  const { values, warnings } = await chartOf(query, [seriesOf((timeMs) => timeMs / 1_000)], stepMs);
  expect(warnings).toEqual([]);
  expect(values).toEqual(Array(241).fill(expect.closeTo(expected)));
});
