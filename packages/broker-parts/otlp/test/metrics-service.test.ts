import { Intake, type MetricMetadata } from "@mon/intake";
import type { ExportMetricsServiceRequest } from "@mon/proto/internal";
import { MemoryStore } from "@mon/store";
import { expect, it } from "vitest";
import { MetricsExport } from "../src/metrics-service.ts";
import { attributes, gauge, type MetricInit, nowMs, requestOf, timeUnixNano } from "./support/requests.ts";

/** Exports to an intake that accepts four samples per batch. */
async function exported(request: ExportMetricsServiceRequest) {
  await using store = new MemoryStore();
  await store.open();
  const clock = { now: () => nowMs, setTimeout: () => ({ cancel() {} }) };
  const intake = new Intake({ store, clock }).forProtocol({ rules: { samplesMax: 4, labelsMax: 4 } });
  const described: MetricMetadata[] = [];
  const exports = new MetricsExport({
    intake,
    draining: new AbortController().signal,
    samplesMax: () => 4,
    rejected() {},
    describe: (metadata) => described.push(...metadata),
  });
  const { partialSuccess } = await exports.take(request, undefined);
  return { partialSuccess, described, series: (await store.stats()).series };
}

const web = { "service.name": "web" };
const tooMany = { a: "1", b: "1", c: "1", d: "1" };

/** A histogram with one point, which becomes six samples. */
function histogram(name: string, point: object = {}): MetricInit {
  const buckets = { count: 4n, sum: 1, explicitBounds: [1, 2, 3], bucketCounts: [1n, 1n, 1n, 1n] };
  return {
    name,
    data: { case: "histogram", value: { dataPoints: [{ timeUnixNano, ...buckets, ...point }] } },
  };
}

it("keeps to the intake's limit of samples, and counts a rejected point once however many samples it has", async () => {
  const metrics = [
    histogram("old", { timeUnixNano: timeUnixNano / 2n }),
    histogram("wide", { attributes: attributes(tooMany) }),
    histogram("good"),
    gauge("some", {}, tooMany),
    { name: "empty" },
  ];
  expect(await exported(requestOf([web, metrics]))).toMatchObject({
    partialSuccess: { rejectedDataPoints: 3n },
    series: 7,
  });
});

it("warns of a target_info that is rejected, and does not count it as a point", async () => {
  expect(await exported(requestOf([{ ...web, ...tooMany }, [gauge("m", {})]]))).toMatchObject({
    partialSuccess: { rejectedDataPoints: 0n, errorMessage: expect.stringContaining("target_info: ") },
    series: 1,
  });
});

it("describes the metrics that it has stored", async () => {
  const dataPoints = [{ timeUnixNano, value: { case: "asInt" as const, value: 1n } }];
  const metrics: MetricInit[] = [
    { ...histogram("http.duration"), unit: "s", description: "Duration of requests." },
    { name: "sent", unit: "By", data: { case: "sum", value: { isMonotonic: true, dataPoints } } },
    { name: "open", unit: "{file}", data: { case: "sum", value: { dataPoints } } },
    gauge("rejected", tooMany),
  ];
  expect((await exported(requestOf([web, metrics]))).described).toEqual([
    { name: "http_duration_seconds", type: "histogram", help: "Duration of requests.", unit: "seconds" },
    { name: "sent_bytes_total", type: "counter", help: "", unit: "bytes" },
    { name: "open", type: "gauge", help: "", unit: "" },
  ]);
});
