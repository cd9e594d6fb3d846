import { once } from "node:events";
import { connect as connectHttp2 } from "node:http2";
import { connect } from "node:net";
import { gzipSync, zstdCompressSync } from "node:zlib";
import { create, toBinary, toJson } from "@bufbuild/protobuf";
import { Code, createClient } from "@connectrpc/connect";
import { compressionGzip, createGrpcTransport } from "@connectrpc/connect-node";
import {
  type ExportMetricsServiceRequest,
  ExportMetricsServiceRequestSchema,
  MetricsService,
} from "@mon/proto/internal";
import { OTLPMetricExporter as GrpcExporter } from "@opentelemetry/exporter-metrics-otlp-grpc";
import { OTLPMetricExporter as JsonExporter } from "@opentelemetry/exporter-metrics-otlp-http";
import { OTLPMetricExporter as ProtobufExporter } from "@opentelemetry/exporter-metrics-otlp-proto";
import { MeterProvider, PeriodicExportingMetricReader } from "@opentelemetry/sdk-metrics";
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { metricValue } from "../../../tools/harness/metrics-text.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";

let temp: TempDirectory;
let broker: BrokerProcess;

beforeAll(async () => {
  temp = await TempDirectory.create();
  broker = await BrokerProcess.start({ dataDir: temp.path });
}, 300_000);

afterAll(async () => {
  await broker[Symbol.asyncDispose]();
  await temp[Symbol.asyncDispose]();
});

const timeUnixNano = BigInt(Date.now()) * 1_000_000n;

function exportOf(service: string): ExportMetricsServiceRequest {
  const attributes = [
    { key: "service.name", value: { value: { case: "stringValue" as const, value: service } } },
  ];
  const dataPoints = [{ timeUnixNano, value: { case: "asDouble" as const, value: 2.5 } }];
  const metrics = [
    { name: "queue.wait", unit: "s", data: { case: "gauge" as const, value: { dataPoints } } },
  ];
  return create(ExportMetricsServiceRequestSchema, {
    resourceMetrics: [{ resource: { attributes }, scopeMetrics: [{ metrics }] }],
  });
}

function post(type: string, body: Uint8Array | string, headers: Readonly<Record<string, string>> = {}) {
  const all = { "content-type": type, ...headers };
  return fetch(`${broker.httpUrl}/v1/metrics`, { method: "POST", headers: all, body: body as string });
}

it("takes OpenTelemetry's metrics by gRPC and HTTP, in Protobuf and JSON, and reads them back by PromQL", async () => {
  const schema = ExportMetricsServiceRequestSchema;
  expect(
    (await createClient(MetricsService, broker.transport).export(exportOf("grpc"))).partialSuccess,
  ).toBeUndefined();
  const sent = [
    await post("application/x-protobuf", toBinary(schema, exportOf("protobuf"))),
    await post("application/x-protobuf", gzipSync(toBinary(schema, exportOf("gzip"))), {
      "content-encoding": "gzip",
    }),
    // Fields that this receiver does not know, such as exemplars, are ignored.
    await post(
      "application/json",
      JSON.stringify({ ...(toJson(schema, exportOf("json")) as object), later: 1 }),
    ),
  ];
  expect(sent.map(({ status }) => status)).toEqual([200, 200, 200]);
  const query = encodeURIComponent("queue_wait_seconds");
  const response = await fetch(`${broker.httpUrl}/api/v1/query?query=${query}`);
  const answer = (await response.json()) as { data: { result: unknown[] } };
  const result = ["grpc", "gzip", "json", "protobuf"].map((job) => ({
    metric: { __name__: "queue_wait_seconds", job },
    value: [expect.any(Number), "2.5"],
  }));
  expect(answer).toMatchObject({ data: { result: expect.arrayContaining(result) } });
  expect(answer.data.result).toHaveLength(4);
});

it("says what is wrong with an export, in the format that it came in", async () => {
  const broken = await post("application/json", `{"resourceMetrics": 7}`);
  expect([broken.status, await broken.json()]).toEqual([
    400,
    { code: 3, message: expect.stringContaining("expected Array, got 7") },
  ]);
  expect((await post("text/plain", "x")).status).toBe(415);
  expect((await post("application/x-protobuf", "x", { "content-encoding": "gzip" })).status).toBe(400);
  const metrics = await (await fetch(`${broker.httpUrl}/metrics`)).text();
  const countOf = (reason: string): number =>
    metricValue(metrics, "mon_protocol_rejections_total", { protocol: "otlp", reason });
  expect([countOf("malformed"), countOf("content_type"), countOf("unavailable")]).toEqual([2, 1, 0]);
  expect(metricValue(metrics, "mon_protocol_samples_total", { protocol: "otlp" })).toBe(4);
  expect(metricValue(metrics, "mon_protocol_samples_total", { protocol: "mon" })).toBe(0);
});

async function ownMetric(name: string, labels: Readonly<Record<string, string>> = {}): Promise<number> {
  return metricValue(await (await fetch(`${broker.httpUrl}/metrics`)).text(), name, labels);
}

it("stores the Collector's default batch by gRPC, and counts an export that is too large", async () => {
  const transport = createGrpcTransport({ baseUrl: broker.grpcUrl, sendCompression: compressionGzip });
  const client = createClient(MetricsService, transport);
  const attribute = (key: string, value: string) => ({
    key,
    value: { value: { case: "stringValue" as const, value } },
  });
  // More bytes and more elements than a message of mon's own may have.
  const dataPoints = Array.from({ length: 8_192 }, (_, i) => ({
    timeUnixNano,
    attributes: [attribute("id", `${i}`), attribute("path", "x".repeat(600))],
    value: { case: "asDouble" as const, value: 1 },
  }));
  const send = (description: string, points: typeof dataPoints) => {
    const metrics = [
      { name: "load", description, data: { case: "gauge" as const, value: { dataPoints: points } } },
    ];
    return client.export({ resourceMetrics: [{ scopeMetrics: [{ metrics }] }] });
  };
  const samples = () => ownMetric("mon_protocol_samples_total", { protocol: "otlp" });
  const before = await samples();
  expect((await send("The load.", dataPoints)).partialSuccess).toBeUndefined();
  expect((await samples()) - before).toBe(8_192);
  expect(await (await fetch(`${broker.httpUrl}/api/v1/metadata?metric=load`)).json()).toMatchObject({
    data: { load: [{ type: "gauge", help: "The load." }] },
  });
  await expect(send("x".repeat(2 ** 25), [])).rejects.toMatchObject({ code: Code.ResourceExhausted });
  expect(
    await ownMetric("mon_protocol_rejections_total", { protocol: "otlp", reason: "message_too_large" }),
  ).toBe(1);
});

it("holds only the bytes that have arrived of a body, on each route that stores or reads samples", async () => {
  const inFlight = (bytes: number) =>
    vi.waitFor(async () => expect(await ownMetric("mon_intake_in_flight_bytes")).toBe(bytes), waiting);
  const routes = { "/v1/metrics": "gzip", "/api/v1/write": "snappy", "/api/v1/read": "snappy" };
  const sockets = Object.entries(routes).map(([path, encoding]) => {
    const socket = connect(broker.httpPort, "127.0.0.1");
    const headers = `host: 127.0.0.1\r\ncontent-type: application/x-protobuf\r\ncontent-encoding: ${encoding}`;
    socket.write(`POST ${path} HTTP/1.1\r\n${headers}\r\ncontent-length: 200000\r\n\r\nten bytes.`);
    return socket;
  });
  const session = connectHttp2(broker.grpcUrl);
  await once(session, "connect");
  const path = `/${MetricsService.typeName}/Export`;
  // The head of a frame that announces 16 MiB.
  session
    .request({ ":method": "POST", ":path": path, "content-type": "application/grpc" })
    .write(Uint8Array.of(0, 1, 0, 0, 0));
  await inFlight(3 * 10 + 5);
  for (const connection of [...sockets, session]) connection.destroy();
  await inFlight(0);
});

it("has all that OpenTelemetry's SDK counts, by each of its exporters, though it was killed meanwhile", async () => {
  const url = `${broker.httpUrl}/v1/metrics`;
  const exporters = {
    grpc: new GrpcExporter({ url: broker.grpcUrl }),
    json: new JsonExporter({ url }),
    protobuf: new ProtobufExporter({ url }),
  };
  const programs = Object.entries(exporters).map(([name, exporter]) => {
    // The interval is so long that only the test triggers exports.
    const reader = new PeriodicExportingMetricReader({ exporter, exportIntervalMillis: 3_600_000 });
    const meters = new MeterProvider({ readers: [reader] });
    const jobs = meters.getMeter("test").createCounter("jobs", { unit: "s" });
    const waits = meters.getMeter("test").createHistogram("wait");
    const work = (): void => {
      jobs.add(1, { exporter: name });
      waits.record(30, { exporter: name });
    };
    return { work, flush: () => reader.forceFlush(), stop: () => meters.shutdown() };
  });
  const flushAll = () => Promise.allSettled(programs.map(({ flush }) => flush()));
  const { grpcPort, httpPort } = broker;
  for (const { work } of programs) work();
  await flushAll();
  await broker.kill();
  for (const { work } of programs) work();
  const missed = flushAll();
  const ports = ["--grpc-port", String(grpcPort), "--http-port", String(httpPort)];
  broker = await BrokerProcess.start({ dataDir: temp.path, args: ports });
  await missed;
  await vi.waitFor(async () => {
    await flushAll();
    for (const query of ["jobs_seconds_total", 'wait_bucket{le="50"}', "wait_sum / 30"]) {
      const response = await fetch(`${broker.httpUrl}/api/v1/query?query=${encodeURIComponent(query)}`);
      const answer = (await response.json()) as {
        data: { result: { metric: { exporter: string }; value: unknown[] }[] };
      };
      const counted = answer.data.result.map(({ metric, value }) => [metric.exporter, value[1]]);
      expect(counted.sort()).toEqual(Object.keys(exporters).map((name) => [name, "2"]));
    }
  }, waiting);
  await Promise.all(programs.map(({ stop }) => stop()));
}, 60_000);

it("accepts zstd by gRPC and at Prometheus's path, also in several frames and with text that is not UTF-8", async () => {
  const inLatin1 = (bytes: Uint8Array) =>
    Buffer.from(Buffer.from(bytes).toString("latin1").replace("caf~", "café"), "latin1");
  const request = exportOf("zstd");
  request.resourceMetrics.push(...exportOf("caf~").resourceMetrics);
  const bytes = inLatin1(toBinary(ExportMetricsServiceRequestSchema, request));
  const response = await fetch(`${broker.httpUrl}/api/v1/otlp/v1/metrics`, {
    method: "POST",
    headers: { "content-type": "application/x-protobuf", "content-encoding": "zstd" },
    body: Buffer.concat([zstdCompressSync(bytes.subarray(0, 20)), zstdCompressSync(bytes.subarray(20))]),
  });
  expect([response.status, await response.text()]).toEqual([
    200,
    expect.stringContaining("service.name is not UTF-8"),
  ]);
  const sendCompression = {
    ...compressionGzip,
    name: "zstd",
    compress: async (sent: Uint8Array) => zstdCompressSync(inLatin1(sent)),
  };
  const transport = createGrpcTransport({
    baseUrl: broker.grpcUrl,
    sendCompression,
    acceptCompression: [sendCompression],
    compressMinBytes: 0,
  });
  expect(
    (await createClient(MetricsService, transport).export(request)).partialSuccess?.rejectedDataPoints,
  ).toBe(1n);
});
