import { create } from "@bufbuild/protobuf";
import { Intake } from "@mon/intake";
import { AggregationTemporality, ExportMetricsServiceRequestSchema } from "@mon/proto/internal";
import { MemoryStore, seriesKey } from "@mon/store";
import { expect, it } from "vitest";
import { MetricsExport, type OtlpSettings } from "../src/metrics-service.ts";
import type { HostReport } from "../src/parts.ts";
import { type Attributes, attributes, type MetricInit, nowMs } from "./support/requests.ts";

const sinceMs = nowMs - 600_000;
const nanosAt = (second: number, nanos = 0) => BigInt(sinceMs + second * 1_000) * 1_000_000n + BigInt(nanos);
const instance = { "service.name": "shop", "service.instance.id": "a" };

function sum(
  times: readonly bigint[],
  aggregationTemporality: AggregationTemporality = AggregationTemporality.CUMULATIVE,
): MetricInit {
  const value = { case: "asInt" as const, value: 1n };
  const dataPoints = times.map((timeUnixNano) => ({ startTimeUnixNano: 7n, timeUnixNano, value }));
  return {
    name: "orders",
    data: { case: "sum", value: { isMonotonic: true, aggregationTemporality, dataPoints } },
  };
}

/** Returns a function that exports metrics, and returns what was submitted for them as `series second value`. */
async function exporter(change = { sinceMs, hasClassicHistograms: false }, settings: OtlpSettings = {}) {
  const store = new MemoryStore();
  await store.open();
  const clock = { now: () => nowMs, setTimeout: () => ({ cancel() {} }) };
  const intake = new Intake({ store, clock }).forProtocol({ rules: { nan: "keep" } });
  const lines: string[] = [];
  const metrics = new MetricsExport({
    intake: {
      ...intake,
      submit(reports, ...rest) {
        for (const { samples, timestampMs } of reports as HostReport[])
          for (const one of samples)
            lines.push(`${seriesKey(one)} ${(timestampMs - sinceMs) / 1_000} ${one.value}`);
        return intake.submit(reports, ...rest);
      },
      submitHistograms(series, ...rest) {
        lines.push("native");
        return intake.submitHistograms(series, ...rest);
      },
    },
    draining: new AbortController().signal,
    rejected: (reason, count) => void lines.push(`${count} ${reason}`),
    settings: () => settings,
    labelChange: async () => change,
  });
  return async (metric: MetricInit, resource: Attributes = instance): Promise<string[]> => {
    const scopeMetrics = [{ scope: { name: "app", version: "1" }, metrics: [metric] }];
    const resourceMetrics = [{ resource: { attributes: attributes(resource) }, scopeMetrics }];
    await metrics.take(create(ExportMetricsServiceRequestSchema, { resourceMetrics }), undefined);
    return lines.splice(0);
  };
}

it("labels each point by its timestamp, and ends the former series", async () => {
  const send = await exporter();
  const former = 'orders_total{instance="a",job="shop"}';
  const current = 'orders_total{instance="a",job="shop",otel_scope_name="app"}';
  for (const _ of ["first", "retry"])
    expect(await send(sum([nanosAt(-1), nanosAt(0)]))).toEqual([
      `${former} -1 1`,
      `${current} 0 1`,
      `${former} 0 NaN`,
    ]);
  expect(await send(sum([nanosAt(300)]))).toEqual([`${current} 300 1`]);
});

it("keeps the labels of an explicit setting", async () => {
  const send = await exporter(undefined, { streamLabels: [] });
  expect(await send(sum([nanosAt(1)]))).toEqual(['orders_total{instance="a",job="shop"} 1 1']);
});

it("adds the start time only without a host, and a digest only for attributes that are no labels", async () => {
  const send = await exporter();
  const first = async (resource: Attributes) => (await send(sum([nanosAt(400)]), resource))[0];
  expect(await first({ "service.name": "a", "telemetry.sdk.name": "x" })).toMatch(
    /"app",otel_start_time="7"}/,
  );
  expect(await first({ "host.name": "b" })).toBe('orders_total{instance="b",otel_scope_name="app"} 400 1');
  expect(await first({ "host.name": "c", "os.type": "linux" })).toContain('otel_resource="93882eed08a3"');
});

it("stores exponential histograms as native ones, unless the store had classic ones", async () => {
  const at = (second: number): MetricInit => {
    const point = { timeUnixNano: nanosAt(second), count: 1n, positive: { bucketCounts: [1n] } };
    const value = { aggregationTemporality: AggregationTemporality.CUMULATIVE, dataPoints: [point] };
    return { name: "rows", data: { case: "exponentialHistogram", value } };
  };
  const send = await exporter();
  expect(await send(at(-1))).not.toContain("native");
  expect(await send(at(1))).toEqual(
    expect.arrayContaining(["native", 'rows_count{instance="a",job="shop"} 1 NaN']),
  );
  const classic = { sinceMs, hasClassicHistograms: true };
  expect(await (await exporter(classic))(at(400))).not.toContain("native");
  expect(await (await exporter(classic, { nativeHistograms: true }))(at(400))).toEqual(["native"]);
});

it("adds up the deltas of one millisecond in a request, and rejects those of a later request", async () => {
  const send = await exporter(undefined, { nativeDeltas: true, streamLabels: [] });
  const deltas = (...nanos: number[]) =>
    sum(
      nanos.map((each) => nanosAt(1, each)),
      AggregationTemporality.DELTA,
    );
  const stored = ['orders_total{instance="a",job="shop"} 1 3'];
  expect(await send(deltas(1, 2, 3))).toEqual(stored);
  expect(await send(deltas(4, 5, 6))).toEqual(["3 duplicate_series"]);
  expect(await send(deltas(1, 2, 3))).toEqual(stored);
});
