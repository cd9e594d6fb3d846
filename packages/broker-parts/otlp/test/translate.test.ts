import { ResetHint } from "@mon/promql/histograms";
import { AggregationTemporality } from "@mon/proto/internal";
import { Kind } from "@mon/store";
import { expect, it } from "vitest";
import {
  type Attributes,
  attributes,
  gauge,
  type MetricInit,
  requestOf,
  timeUnixNano,
  translated as translatedRequest,
} from "./support/requests.ts";

const cumulative = AggregationTemporality.CUMULATIVE;
const shop = { "service.namespace": "shop", "service.name": "cart", "service.instance.id": "cart-7" };

function translated(metrics: MetricInit[], resource: Attributes = shop) {
  return translatedRequest(requestOf([resource, metrics]));
}

it("names metrics as Prometheus does, with their unit, and says what sent them", () => {
  const { points, samples } = translated([
    {
      name: "process.memory.usage",
      unit: "By",
      data: {
        case: "gauge",
        value: { dataPoints: [{ timeUnixNano, value: { case: "asInt", value: 42n } }] },
      },
    },
    {
      name: "http.server.requests",
      unit: "{request}",
      data: {
        case: "sum",
        value: {
          isMonotonic: true,
          aggregationTemporality: cumulative,
          dataPoints: [
            {
              timeUnixNano,
              attributes: attributes({ "http.status": 200n }),
              value: { case: "asDouble", value: 3 },
            },
          ],
        },
      },
    },
  ]);
  expect(points[0]).toMatchObject({ resource: { hostId: "cart-7" }, timestampMs: 1_800_000_000_123 });
  expect(samples).toEqual({
    'process_memory_usage_bytes{instance="cart-7",job="shop/cart"}': 42,
    'http_server_requests_total{http_status="200",instance="cart-7",job="shop/cart"}': 3,
  });
});

it("takes the host from the resource, and keeps the rest of it in target_info", () => {
  const { points, samples } = translated([gauge("up", {})], { "host.name": "web-1", "os.type": "linux" });
  expect(points[0]!.resource.hostId).toBe("web-1");
  expect(samples).toEqual({
    'up{instance="web-1"}': 1,
    'target_info{host_name="web-1",instance="web-1",os_type="linux"}': 1,
  });
  expect(translated([gauge("up", {})], {}).points[0]!.resource.hostId).toBe("sender");
});

it("makes buckets of histograms with explicit bounds", () => {
  const { samples } = translated(
    [
      {
        name: "latency",
        unit: "s",
        data: {
          case: "histogram",
          value: {
            aggregationTemporality: cumulative,
            dataPoints: [
              {
                timeUnixNano,
                count: 6n,
                sum: 9.5,
                bucketCounts: [1n, 2n, 3n],
                explicitBounds: [0.0000005, 1],
              },
            ],
          },
        },
      },
      {
        name: "size",
        data: {
          case: "histogram",
          value: {
            aggregationTemporality: cumulative,
            dataPoints: [
              { timeUnixNano, attributes: attributes({ le: "x" }), count: 7n, explicitBounds: [1] },
            ],
          },
        },
      },
    ],
    { "service.instance.id": "a" },
  );
  expect(samples).toEqual({
    'latency_seconds_bucket{instance="a",le="0.0000005"}': 1,
    'latency_seconds_bucket{instance="a",le="1"}': 3,
    'latency_seconds_bucket{instance="a",le="+Inf"}': 6,
    'latency_seconds_count{instance="a"}': 6,
    'latency_seconds_sum{instance="a"}': 9.5,
    // A bound without a count is left out, not stored as 0.
    'size_bucket{exported_le="x",instance="a",le="+Inf"}': 7,
    'size_count{exported_le="x",instance="a"}': 7,
  });
});

it("does not store deltas, and says what to set", () => {
  const delta = AggregationTemporality.DELTA;
  const dataPoints = [{ timeUnixNano }, { timeUnixNano }];
  const { points, rejections } = translated([
    { name: "requests", data: { case: "sum", value: { aggregationTemporality: delta, dataPoints } } },
  ]);
  expect([points, ...rejections]).toEqual([
    [],
    [
      "delta_temporality",
      2,
      "requests: its temporality is delta; set the exporter's to cumulative, or set otlp.nativeDeltas",
    ],
  ]);
});

it("marks a series that has ended as Prometheus does", () => {
  const { points } = translated([
    { name: "up", data: { case: "gauge", value: { dataPoints: [{ timeUnixNano, flags: 1 }] } } },
  ]);
  expect(points[0]!.samples[0]).toMatchObject({ value: Number.NaN, nan: { high: 0x7ff0_0000, low: 2 } });
});

it("keeps the names of metrics and attributes as they are sent, when it is set to", () => {
  const metric = { ...gauge("queue.wait", { "queue.name": "a" }), unit: "s" };
  const request = requestOf([{ "host.name": "box", "process.pid": 7n }, [metric]]);
  const { samples, points } = translatedRequest(request, { keepsNames: true });
  expect(Object.keys(samples)).toEqual([
    'queue.wait{instance="box",process.pid="7",queue.name="a"}',
    'target_info{host.name="box",instance="box",process.pid="7"}',
  ]);
  expect(points[0]!.metadata).toMatchObject({ name: "queue.wait", unit: "seconds" });
});

it("rejects a metric of whose name nothing is left", () => {
  expect(translated([gauge("温度", {})]).rejections).toEqual([
    ["name_invalid", 1, expect.stringContaining('"温度"')],
  ]);
});

it("stores deltas as they are on request, with the name of a counter but without its type", () => {
  const aggregationTemporality = AggregationTemporality.DELTA;
  const dataPoints = [{ timeUnixNano, value: { case: "asInt" as const, value: 3n } }];
  const metrics: MetricInit[] = [
    {
      name: "orders",
      data: { case: "sum", value: { aggregationTemporality, isMonotonic: true, dataPoints } },
    },
    {
      name: "wait",
      data: {
        case: "exponentialHistogram",
        value: { aggregationTemporality, dataPoints: [{ timeUnixNano }] },
      },
    },
  ];
  const { points } = translatedRequest(requestOf([{}, metrics]), {
    nativeDeltas: true,
    nativeHistograms: true,
  });
  expect(points).toMatchObject([
    { metadata: { type: "unknown" }, samples: [{ name: "orders_total", kind: Kind.unspecified, value: 3 }] },
    { metadata: { type: "unknown" }, native: { samples: [{ histogram: { resetHint: ResetHint.gauge } }] } },
  ]);
});

it("gives each instance its target_info, although their other attributes are equal", () => {
  const replica = (id: string) =>
    [{ "service.instance.id": id, zone: "a" }, [gauge("m", {})] as MetricInit[]] as const;
  const { samples } = translatedRequest(requestOf(replica("1"), replica("2")));
  expect(Object.keys(samples).filter((series) => series.startsWith("target_info"))).toHaveLength(2);
});
