import { create } from "@bufbuild/protobuf";
import { type Collision, Intake } from "@mon/intake";
import {
  AggregationTemporality,
  type ExportMetricsServiceRequest,
  ExportMetricsServiceRequestSchema as schema,
} from "@mon/proto/internal";
import { MemoryStore } from "@mon/store";
import { describe, expect, it } from "vitest";
import { MetricsExport, type OtlpSettings } from "../src/metrics-service.ts";
import { type Attributes, attributes, type MetricInit, nowMs } from "./support/requests.ts";

interface Sender {
  readonly resource?: Attributes;
  readonly scope?: { name: string; version?: string };
  readonly name?: string;
  readonly unit?: string;
  readonly type?: "counter" | "gauge" | "sum" | "delta" | "histogram";
  readonly attributes?: Attributes;
  /** Seconds from the first export. */
  readonly start?: number;
}

const nanosOf = (second: number) => BigInt(nowMs - 3_000_000 + second * 1_000) * 1_000_000n;

function requestOf(...sent: (readonly [Sender, second: number])[]): ExportMetricsServiceRequest {
  const resourceMetrics = sent.map(([sender, second]) => {
    const { type = "counter", name = "orders", unit = "", start = -100, scope = { name: "app" } } = sender;
    const point = {
      startTimeUnixNano: nanosOf(start),
      timeUnixNano: nanosOf(second),
      attributes: attributes(sender.attributes ?? {}),
    };
    const dataPoints = [{ ...point, value: { case: "asInt" as const, value: 5n } }];
    const sum = {
      dataPoints,
      isMonotonic: type !== "sum",
      aggregationTemporality:
        type === "delta" ? AggregationTemporality.DELTA : AggregationTemporality.CUMULATIVE,
    };
    const data: NonNullable<MetricInit["data"]> =
      type === "histogram"
        ? { case: "histogram" as const, value: { dataPoints: [{ ...point, count: 1n, sum: 1 }] } }
        : type === "gauge"
          ? { case: "gauge" as const, value: { dataPoints } }
          : { case: "sum" as const, value: sum };
    return {
      resource: { attributes: attributes({ "service.name": "shop", ...sender.resource }) },
      scopeMetrics: [{ scope, metrics: [{ name, unit, data }] }],
    };
  });
  return create(schema, { resourceMetrics });
}

async function exported(requests: ExportMetricsServiceRequest[], settings: OtlpSettings = {}) {
  await using store = new MemoryStore();
  await store.open();
  const clock = { now: () => nowMs, setTimeout: () => ({ cancel() {} }) };
  const collisions: Collision[] = [];
  const exports = new MetricsExport({
    intake: new Intake({ store, clock }).native,
    draining: new AbortController().signal,
    rejected() {},
    monotonicNow: () => 0,
    settings: () => ({ nativeDeltas: true, streamLabels: [], ...settings }),
    collided: (collision) => collisions.push(collision),
  });
  const messages: string[] = [];
  for (const request of requests)
    messages.push((await exports.take(request, undefined)).partialSuccess?.errorMessage ?? "");
  return { told: messages.join(""), collisions };
}

const inTurn = (a: Sender, b: Sender) => [0, 1, 2, 3].map((i) => requestOf([i % 2 === 0 ? a : b, i]));

describe.each<[string, Sender, Sender, string, OtlpSettings | undefined]>([
  ["start time", {}, { start: -50 }, "add start_time to otlp.streamLabels", { streamLabels: ["start_time"] }],
  [
    "histogram's start time",
    { type: "histogram" },
    { type: "histogram", start: -50 },
    "start_time",
    { streamLabels: ["start_time"] },
  ],
  ["scope", {}, { scope: { name: "library" } }, "add scope to", { streamLabels: ["scope"] }],
  [
    "scope's version",
    {},
    { scope: { name: "app", version: "2" } },
    "add scope to",
    { streamLabels: ["scope"] },
  ],
  ["unit", { unit: "{order}" }, { unit: "{item}" }, "add unit to", { streamLabels: ["unit"] }],
  ["type", { type: "gauge" }, { type: "sum" }, "add type to", { streamLabels: ["type"] }],
  ["temporality", {}, { type: "delta" }, "add type to", { streamLabels: ["type"] }],
  [
    "resource",
    { type: "gauge", resource: { zone: "a" } },
    { type: "gauge", resource: { zone: "b" } },
    "resources that differ in zone",
    { promoteResourceAttributes: ["zone"] },
  ],
  ["name", { name: "a.b" }, { name: "a_b" }, "intake.keepNames", undefined],
  ["suffix", { type: "histogram" }, { type: "gauge", name: "orders.count" }, "rename one", undefined],
  [
    "attribute's type",
    { attributes: { code: "200" } },
    { attributes: { code: 200n } },
    "in one form",
    undefined,
  ],
])("with an explicit list of labels, streams that differ in the %s", (_, a, b, advice, setting) => {
  it("are reported when they alternate, or are in one request", async () => {
    for (const requests of [inTurn(a, b), [requestOf([a, 0], [b, 1])]]) {
      const { told, collisions } = await exported(requests);
      expect(told).toContain(advice);
      expect(collisions[0]).toMatchObject({ hostId: "shop", explanation: { remedy: expect.any(String) } });
    }
  });

  if (setting === undefined) return;
  it("are separated by the setting that the warning names", async () => {
    expect(await exported(inTurn(a, b), setting)).toEqual({ told: "", collisions: [] });
  });
});

it("does not suggest start_time to senders that it does not apply to", async () => {
  const resource = { "service.instance.id": "copied" };
  const { told } = await exported(inTurn({ resource }, { resource, start: -50 }), {
    streamLabels: ["start_time"],
  });
  expect(told).toMatch(/its own service.instance.id$/);
});

it("reports neither restarts, nor upgrades with late retries, nor deltas that add up", async () => {
  const restarts = [0, 10, 20, 30, 40].map((start) =>
    requestOf([{ start, resource: { build: `${start}` } }, start + 5]),
  );
  const version = (build: string, second: number) =>
    requestOf([{ type: "gauge", resource: { build } }, second]);
  const upgrade = [version("1", 3), ...[0, 1, 2].flatMap((i) => [version("2", 10 + i), version("1", i)])];
  const deltas = inTurn({ type: "delta" }, { type: "delta", start: -50, resource: { zone: "b" } });
  for (const requests of [restarts, upgrade, deltas])
    expect(await exported(requests)).toEqual({ told: "", collisions: [] });
});

describe("with the default labels", () => {
  const defaults = { streamLabels: undefined };
  const onHost = { "host.name": "web-1" };

  it.each<[string, Sender, Sender]>([
    ["start time", {}, { start: -50 }],
    ["scope", {}, { scope: { name: "library" } }],
    ["resource", { type: "gauge", resource: { zone: "a" } }, { type: "gauge", resource: { zone: "b" } }],
  ])("streams that differ in the %s have their own series", async (_, a, b) => {
    expect(await exported(inTurn(a, b), defaults)).toEqual({ told: "", collisions: [] });
  });

  it.each<[string, Sender, Sender, string]>([
    ["a gauge", { type: "gauge" }, { type: "gauge", start: -50 }, "service.instance.id"],
    ["a counter of one host", { resource: onHost }, { resource: onHost, start: -50 }, "service.instance.id"],
    ["units", { unit: "{order}" }, { unit: "{item}" }, "the same unit"],
  ])("one of two writers of %s is rejected", async (_, a, b, advice) => {
    const { told, collisions } = await exported(inTurn(a, b), defaults);
    expect(told).toContain(advice);
    expect(collisions).toEqual([]);
  });

  it("restarts, with late retries, are not rejected", async () => {
    for (const sender of [{ type: "gauge" }, { resource: onHost }] as const) {
      const requests = [0, 10, 20, 30, 40].flatMap((start) => [
        requestOf([{ ...sender, start }, start + 5]),
        requestOf([{ ...sender, start: start - 10 }, start - 5]),
      ]);
      expect(await exported(requests, defaults)).toEqual({ told: "", collisions: [] });
    }
  });

  it("a gauge without a start time is rejected for the replica whose counters are older", async () => {
    const replica = (start: number, second: number) => {
      const request = requestOf([{ type: "gauge", name: "queue" }, second], [{ start }, second]);
      const [gauge, counter] = request.resourceMetrics.map(({ scopeMetrics }) => scopeMetrics[0]!.metrics);
      gauge![0]!.data.value!.dataPoints[0]!.startTimeUnixNano = 0n;
      gauge!.push(...counter!.splice(0));
      return request;
    };
    const { told } = await exported([replica(-50, 0), replica(-100, 1), replica(-50, 2)], defaults);
    expect(told).toMatch(/^queue: [^:]* own service.instance.id$/);
  });
});
