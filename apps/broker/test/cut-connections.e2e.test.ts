import { once } from "node:events";
import { connect as connectHttp2, constants } from "node:http2";
import { connect } from "node:net";
import { expect, it } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { envelope } from "../../../tools/harness/raw-call.ts";

const host = "127.0.0.1";
const calls = [
  "/mon.v1.MonitorService/Push",
  "/mon.v1.MonitorService/Report",
  "/mon.v1.ImportService/ImportSeries",
  "/mon.v1.PromqlService/Evaluate",
  "/opentelemetry.proto.collector.metrics.v1.MetricsService/Export",
];
const snappy = "application/x-protobuf\r\ncontent-encoding: snappy";
const routes = {
  "/api/v1/write": snappy,
  "/api/v1/read": snappy,
  "/v1/metrics": "application/json",
  "/api/v1/import": "application/json",
  "/api/v1/import/prometheus": "text/plain",
  "/api/v1/query": "application/x-www-form-urlencoded",
  "/api/v1/export": "application/x-www-form-urlencoded",
  "/api/v2/alerts": "application/json",
  "/mon.v1.MonitorService/Push": "application/json",
  "/mon.v1.QueryService/QueryLatest": "application/json",
};

it("a request whose connection is cut is no error of the broker, and no rejection", async () => {
  await using broker = await BrokerProcess.start();
  for (const [path, type] of Object.entries(routes))
    for (const cut of ["destroy", "resetAndDestroy"] as const) {
      const socket = connect(broker.httpPort, host).on("error", () => {});
      socket.write(
        `POST ${path} HTTP/1.1\r\nhost: ${host}\r\ncontent-type: ${type}\r\ncontent-length: 99\r\n\r\n{`,
      );
      await once(socket, "connect");
      await broker.isReady();
      socket[cut]();
    }
  for (const path of calls)
    for (const cut of ["destroy", "resetAndDestroy", "stream"] as const) {
      const socket = connect(broker.grpcPort, host);
      const session = connectHttp2(broker.grpcUrl, { createConnection: () => socket }).on("error", () => {});
      const headers = { ":method": "POST", ":path": path, "content-type": "application/grpc+proto" };
      const stream = session.request(headers).on("error", () => {});
      await new Promise((resolve) => stream.write(envelope(Buffer.alloc(1), 0, 100), resolve));
      await broker.isReady();
      if (cut !== "stream") socket[cut]();
      else {
        stream.destroy(new Error("the proxy has lost its client"));
        await broker.isReady();
        session.destroy(undefined, constants.NGHTTP2_NO_ERROR);
      }
    }
  // This reader leaves in the middle of a long response.
  const query = envelope(
    Buffer.from('{"query":"vector(time())","startMs":1,"endMs":10000001,"stepMs":1000}'),
  );
  const head = `host: ${host}\r\ncontent-type: application/connect+json\r\ncontent-length: ${query.length}`;
  const reader = connect(broker.httpPort, host).on("error", () => {});
  reader.write(`POST /mon.v1.PromqlService/Evaluate HTTP/1.1\r\n${head}\r\n\r\n`);
  reader.write(query);
  await once(reader, "data");
  reader.resetAndDestroy();
  await broker.isReady();
  const metrics = await fetch(`${broker.httpUrl}/metrics`).then((response) => response.text());
  const failures = metrics
    .split("\n")
    .filter((line) => /^mon_(\w+_errors_total\{.* [1-9]|rejection_age)/.test(line));
  expect.soft(failures.filter((line) => !line.includes('code="canceled"'))).toEqual([]);
  expect(
    broker.stdout
      .split("\n")
      .filter((line) => /"level":("error"|50)/.test(line))
      .map((line) => line.slice(0, 250)),
  ).toEqual([]);
});
