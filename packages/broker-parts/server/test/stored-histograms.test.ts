import { systemClock } from "@mon/base/node";
import { Intake, type IntakeDeps, type IntakeRules } from "@mon/intake";
import type { SelectRequest } from "@mon/promql";
import {
  type Histogram,
  type HistogramSample,
  histogramRuns,
  histogramSamples,
} from "@mon/promql/histograms";
import { parseSelector, splitIntoParts } from "@mon/promql/internal";
import { type QueryView, StoreSource } from "@mon/query";
import { SeriesSelection, storedSeriesOf } from "@mon/query-node";
import { MemoryStore, selectSamples } from "@mon/store";
import { isInSubset, SamplePicker } from "@mon/store/internal";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { collect } from "../../../../tools/harness/collect.ts";
import { anyHistogramSamples, compacted, histogramOf } from "../../../../tools/harness/histograms.ts";
import { ExportReader } from "../src/export/export-reader.ts";

const t0 = Date.now() - 7_200_000;
const series = { name: "latency", labels: { Zone: "a", instance: "web-1:80" } };
const at = (minute: number, histogram: Histogram): HistogramSample => ({
  timestampMs: t0 + 60_000 * minute,
  histogram,
});
const small = histogramOf({ 1: 2, 3: 1 });

async function open(rules: Partial<IntakeRules> = {}, deps: Partial<IntakeDeps> = {}) {
  const store = new MemoryStore();
  await store.open();
  const intake = new Intake({ store, clock: systemClock, allowsColumns: () => true, ...deps }, { rules });
  const protocol = intake.forProtocol({ rules: { utf8Names: true } });
  const view: QueryView = {
    ...new StoreSource(store).view(),
    // It reduces samples as the members of a cluster do.
    async *select(selector) {
      const picker = new SamplePicker(selector.reduction);
      for await (const host of selectSamples(store, selector))
        yield {
          ...host,
          runs: host.runs.map((run) =>
            picker.pick(run, [{ from: 0, to: run.values.length, isReduced: true }]),
          ),
        };
    },
  };
  const warnings: string[] = [];
  return {
    store,
    intake,
    protocol,
    warnings,
    write: (...samples: HistogramSample[]) =>
      protocol.submitHistograms([{ hostId: "web-1", series, samples }]),
    writeFloats: (hostId: string, minutes: readonly number[]) =>
      protocol.submit(
        minutes.map((value) => ({
          hostId,
          timestampMs: t0 + 60_000 * value,
          samples: [{ ...series, value }],
        })),
      ),
    async read(request: Partial<SelectRequest> = {}) {
      const whole = {
        matchers: parseSelector("latency"),
        afterMs: t0 - 1,
        untilMs: Date.now(),
        lastOnly: false,
      };
      const batches = storedSeriesOf(view).source.select({
        ...whole,
        warn: (text) => warnings.push(text),
        ...request,
      });
      return (await collect(batches)).flat().map(({ labels, values, histograms }) => {
        expect(Object.fromEntries(labels)).toEqual({ __name__: "latency", ...series.labels });
        return { floats: [...values], histograms: Array.from(histogramSamples(histograms), compacted) };
      });
    },
  };
}

describe("native histograms", () => {
  it("are read as they were written, however often and in whatever batches (P2, P13)", () =>
    fc.assert(
      fc.asyncProperty(anyHistogramSamples(t0), fc.nat(), async (samples, pick) => {
        const { write, read, warnings } = await open();
        const one = compacted(samples[pick % samples.length]!);
        await write(one);
        expect(await write(...samples)).toEqual({ stored: samples.length, rejections: [] });
        expect(await read()).toEqual([{ floats: [], histograms: samples.map(compacted) }]);
        const [last] = await read({ lastOnly: true, untilMs: one.timestampMs });
        expect(last!.histograms.at(-1)).toEqual(one);
        expect(warnings).toEqual([]);
      }),
    ));

  it("keep the names and the checksum of their stored parts (R6)", () => {
    const histograms = [
      histogramOf(
        { [-2]: 4, 5: 0 },
        { schema: 3, negative: { 0: 1 }, zeroThreshold: 0.001, zeroCount: 2, resetHint: 3 },
      ),
      histogramOf({ 2: 0.1 }, { customBounds: [0, 2.5], resetHint: 2 }),
    ];
    const runs = histogramRuns(histograms.map((histogram, i) => at(i, histogram)));
    expect(
      runs.map((run) => Array.from(splitIntoParts(run), ([name, [value]]) => `${name}=${value}`).join(" ")),
    ).toMatchInlineSnapshot(`
      [
        "count=7 sum=14 zero=2 hint=3 schema=3 threshold=0.001 p-2=4 n0=1 checksum=12567605",
        "count=0.1 sum=0.2 schema=-53 length=2 b1=2.5 p2=0.1 checksum=9512342",
      ]
    `);
  });

  it("are omitted with a warning where two of them have mixed (P13)", async () => {
    const { write, read, warnings } = await open();
    await write(at(0, small), at(1, small), at(2, small));
    await write(at(1, histogramOf({ 1: 1, 3: 2 })));
    expect(await read()).toEqual([{ floats: [], histograms: [at(0, small), at(2, small)] }]);
    expect(warnings).toEqual([expect.stringContaining("some histograms of latency were omitted")]);
  });

  it("are kept when they are written again without their reset hint", async () => {
    const { write, read } = await open();
    const afterReset = at(0, { ...small, resetHint: 1 });
    await write(afterReset);
    await write(at(0, small));
    expect(await read()).toEqual([{ floats: [], histograms: [afterReset] }]);
  });

  it("keep the first of two that a request has for one timestamp", async () => {
    const { protocol, read } = await open();
    const all = [small, small, histogramOf({ 7: 1 })].map((one) => ({
      hostId: "web-1",
      series,
      samples: [at(0, one)],
    }));
    expect(await protocol.submitHistograms(all)).toMatchObject({
      stored: 2,
      rejections: [{ seriesIndex: 2, reason: "duplicate_series" }],
    });
    expect(await read()).toEqual([{ floats: [], histograms: [at(0, small)] }]);
  });

  it.each(["counter", "sum"] as const)(
    "form one series with floats, none of which the reduction %s changes (R37)",
    async (keep) => {
      const { write, writeFloats, read } = await open();
      const histograms = [4, 5, 6, 7, 8].map((minute) => at(minute, histogramOf({ 1: minute })));
      await write(...histograms);
      await writeFloats("web-1", [0, 1, 2, 3, 4, 9]);
      const reduction = { keep, endMs: 0, stepMs: 0, rangeMs: 7_200_000 };
      expect(await read({ reduction })).toEqual([{ floats: [0, 1, 2, 3, 9], histograms }]);
      await writeFloats("web-2", [20, 21, 22, 23]);
      expect(await read({ reduction })).toEqual([{ floats: [0, 1, 2, 3, 9, 20, 21, 22, 23], histograms }]);
    },
  );

  it("have no reserved label for matchers, and senders cannot write it (R37)", async () => {
    const { protocol, write, read } = await open();
    await write(at(0, small));
    const forged = { name: "latency", labels: { ...series.labels, __mon_part__: "p1" } };
    const asFloat = await protocol.submit([
      { hostId: "web-1", timestampMs: t0, samples: [{ ...forged, value: 9 }] },
    ]);
    expect(asFloat.rejections).toMatchObject([{ message: "the label __mon_part__ is reserved: rename it" }]);
    expect(
      await protocol.submitHistograms([{ hostId: "web-1", series: forged, samples: [at(0, small)] }]),
    ).toMatchObject({ stored: 0 });
    expect(await read({ matchers: parseSelector('{__mon_part__=~".+"}') })).toEqual([]);
    expect(await read({ matchers: parseSelector('latency{__mon_part__!="p1"}') })).toEqual([
      { floats: [], histograms: [at(0, small)] },
    ]);
  });

  it("stay whole when an export or a cluster divides a large host (R37)", async () => {
    const { store, protocol } = await open({ histogramBucketsMax: 3_000 });
    const sent = [2_500, 900, 900, 900].map((buckets) =>
      at(0, histogramOf(new Array(buckets).fill(1), { schema: 8 })),
    );
    await protocol.submitHistograms(
      sent.map((sample, i) => ({
        hostId: "web-1",
        series: { name: "latency", labels: { path: `/${i}` } },
        samples: [sample],
      })),
    );
    const range = { startMs: t0, endMs: t0 };
    const read = {
      selection: new SeriesSelection([]),
      range,
      kept: range,
      mergesHosts: false,
      onMissing: () => {},
      signal: new AbortController().signal,
    };
    const exported = (await collect(new ExportReader(new StoreSource(store).view(), read).sections())).flat();
    expect(exported.flatMap(({ histograms }) => [...histogramSamples(histograms)])).toEqual(sent);

    const [host] = await collect(store.series({ matchers: parseSelector('{path="/1"}') }));
    const areInShard = host!.series.map((part) =>
      isInSubset({ shard: { index: 0, count: 2 } }, "web-1", part),
    );
    expect(new Set(areInShard).size).toBe(1);
  });

  it("are not subject to the rules for floats, and may have as many labels", async () => {
    const { write, intake } = await open({
      labelsMax: 2,
      samplesMax: 1,
      ranges: [{ metric: "*", max: 1, action: "drop" }],
    });
    expect(await write(at(0, small))).toEqual({ stored: 1, rejections: [] });
    expect(intake.counters.samples).toBe(1);
  });

  it("get the highest supported schema if theirs is higher", async () => {
    const { write, read } = await open();
    await write(
      at(0, histogramOf({ [-4]: 1, [-3]: 2, 0: 4, 1: 8, 4: 16, 5: 32 }, { schema: 10, negative: { 5: 1 } })),
    );
    const merged = histogramOf({ [-1]: 1, 0: 6, 1: 24, 2: 32 }, { schema: 8, negative: { 2: 1 } });
    expect(await read()).toEqual([{ floats: [], histograms: [at(0, merged)] }]);
  });

  it.each([
    ["too_many_buckets", "at most 4 buckets, got 5", at(1, histogramOf({}, { customBounds: [1, 2, 3, 4] }))],
    [
      "too_many_buckets",
      "limits.histogramBucketsMax",
      at(1, histogramOf({ 1: 1, 2: 1, 3: 1 }, { negative: { 1: 1, 2: 1 } })),
    ],
    ["series_limit", "limit of series", at(1, histogramOf({ 1: 5, 8: 1, 9: 1 }))],
    ["timestamp_too_new", "", at(1_000, small)],
    ["histogram_invalid", "schema", at(1, histogramOf({}, { schema: -5 }))],
    ["histogram_invalid", "at least 0, got -1", at(1, histogramOf({ 1: -1, 2: 3 }))],
    ["histogram_invalid", "zero threshold", at(1, histogramOf({}, { zeroThreshold: Number.NaN }))],
    ["histogram_invalid", "got 2, 1", at(1, histogramOf({}, { customBounds: [2, 1] }))],
    ["histogram_invalid", "from 0 to 1, got 2", at(1, histogramOf({ 2: 1 }, { customBounds: [1] }))],
    ["histogram_invalid", "zero bucket", at(1, histogramOf({}, { customBounds: [1], zeroCount: 1 }))],
  ])("are rejected whole and counted once: %s, %s (P13)", async (reason, text, sample) => {
    const { store, intake, write, read, warnings } = await open({ histogramBucketsMax: 4 });
    store.configure({ maxSeriesPerSource: 6 });
    expect(await write(at(0, small), sample)).toMatchObject({
      stored: 1,
      rejections: [{ reason, name: "latency", message: expect.stringContaining(text) }],
    });
    expect(intake.rejected.totals()).toMatchObject([{ cause: reason, count: 1 }]);
    expect(await read()).toEqual([{ floats: [], histograms: [at(0, small)] }]);
    expect([warnings, (await store.stats()).series]).toEqual([[], 5]);
  });

  it("are refused where a retry may store them", async () => {
    const unavailable = await open({}, { refusal: () => "the disk is full" });
    expect(await unavailable.write(at(0, small))).toEqual({
      stored: 0,
      rejections: [],
      refusal: "the disk is full",
    });
  });
});
