import { create } from "@bufbuild/protobuf";
import { Intake } from "@mon/intake";
import { ExportMetricsServiceRequestSchema } from "@mon/proto/otlp";
import { MemoryStore } from "@mon/store";
import { expect, it } from "vitest";
import { MetricsExport } from "../src/metrics-service.ts";

const nowMs = 1_800_000_000_000;

it("keeps to the intake's limit of samples, and counts each point of a report that is rejected", async () => {
  await using store = new MemoryStore();
  await store.open();
  const clock = { now: () => nowMs, setTimeout: () => ({ cancel() {} }) };
  const { submit } = new Intake({ store, clock }).forProtocol({ samplesMax: 4 });
  const draining = new AbortController().signal;
  const exports = new MetricsExport({ submit, draining, samplesMax: () => 4, rejected() {} });
  const metrics = Array.from({ length: 10 }, (_, i) => {
    const timeUnixNano = BigInt(i < 3 ? nowMs / 2 : nowMs) * 1_000_000n;
    const dataPoints = [{ timeUnixNano, value: { case: "asDouble" as const, value: 1 } }];
    return { name: `m${i}`, data: { case: "gauge" as const, value: { dataPoints } } };
  });
  const attributes = [
    { key: "service.name", value: { value: { case: "stringValue" as const, value: "web" } } },
  ];
  const request = create(ExportMetricsServiceRequestSchema, {
    resourceMetrics: [{ resource: { attributes }, scopeMetrics: [{ metrics }] }],
  });
  expect((await exports.take(request, undefined)).partialSuccess?.rejectedDataPoints).toBe(3n);
  expect(await store.stats()).toMatchObject({ series: 7 });
});
