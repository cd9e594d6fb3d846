import { once } from "node:events";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { createClient } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import { systemClock } from "@mon/base/node";
import { createCounters, RejectionLog } from "@mon/intake";
import { MonitorService } from "@mon/proto";
import { stopping } from "@mon/rpc";
import { createLogger } from "@mon/runtime";
import { expect, it, onTestFinished, vi } from "vitest";
import { envelope, RawConnection } from "../../../../tools/harness/raw-call.ts";
import { Telemetry } from "../src/observe/telemetry.ts";
import { GrpcServer } from "../src/ports/grpc-server.ts";
import { HttpServer } from "../src/ports/http-server.ts";
import { RpcHandler } from "../src/ports/rpc-handler.ts";
import { FailedWrites } from "../src/rejections/failed-writes.ts";
import { admitAll } from "./support/open-access.ts";

const host = "127.0.0.1";
const pushPath = "/mon.v1.MonitorService/Push";

/** Opens both ports, with handlers that read the request and then throw. */
async function openPorts(error: Error = new Error("a bug")) {
  const log = new RejectionLog(() => 0);
  const logger = createLogger("test", "silent");
  const fail = () => Promise.reject(error);
  const rpc = () =>
    new RpcHandler({
      routes: (router) => void router.rpc(MonitorService.method.push, fail),
      twinRoutes: () => {},
      admit: admitAll,
      messageBytesMax: 1_000,
      connectionBytesMax: 1_000,
      closed: new AbortController().signal,
      telemetry: new Telemetry(systemClock, createCounters()),
      failedWrites: new FailedWrites(log),
      logger,
    });
  const limits = { streamsPerConnectionMax: 64, connectionsPerAddressMax: 64, connectionsMax: 64 };
  const grpc = new GrpcServer(rpc(), limits, undefined);
  const http = new HttpServer(
    {
      rpc: rpc(),
      page: { serve: () => false },
      routes: { "POST /api/v1/write": (request) => text(request).then(fail), "POST /api/v1/query": fail },
      admit: admitAll,
      hostNames: [],
      logger,
    },
    limits,
    undefined,
  );
  onTestFinished(async () => {
    for (const server of [grpc, http]) server.destroy();
    await Promise.all([grpc.close(), http.close()]);
  });
  const httpPort = await http.listen(host, 0);
  return {
    grpcUrl: `http://${host}:${await grpc.listen(host, 0)}`,
    recorded: () => log.totals().map(({ protocol, cause, count }) => `${protocol} ${cause} ${count}`),
    post(path: string, body = "{}", cookieBytes = 1) {
      const headers = [
        `host: ${host}`,
        "content-type: application/json",
        "content-length: 2",
        "connection: close",
      ];
      const socket = connect(httpPort, host);
      socket.write(
        [`POST ${path} HTTP/1.1`, ...headers, `cookie: ${"a".repeat(cookieBytes)}`, "", body].join("\r\n"),
      );
      return socket;
    },
  };
}

it.each([
  ["/api/v1/write", 500, ["remote_write internal_error 1"]],
  ["/api/v1/write?db=1", 431, ["remote_write headers_too_large 1"]],
  [pushPath, 500, ["mon internal_error 1"]],
  [pushPath, 431, ["mon headers_too_large 1"]],
  ["/api/v1/query", 500, []],
  ["/api/v1/query", 431, []],
  ["/push", 404, ["unknown wrong_path 1"]],
  ["/v1/logs", 404, []],
])("records JSON for %s that ends in %i as %j", async (path, status, expected) => {
  const { post, recorded } = await openPorts();
  expect(await text(post(path, "{}", status === 431 ? 33_000 : 1))).toContain(`HTTP/1.1 ${status} `);
  expect(recorded()).toEqual(expected);
});

it("records a mistyped method, but no sender that disconnects", async () => {
  const { post, recorded } = await openPorts();
  for (const path of ["/api/v1/write", pushPath]) await text(post(path, "{").end());
  await text(post("/mon.v1.MonitorService/push"));
  expect(recorded()).toEqual(["unknown wrong_path 1"]);
});

it("records calls that arrive during a stop, have too much metadata, or stall", async () => {
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval", "performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const { grpcUrl, recorded } = await openPorts(stopping());
  const monitor = createClient(MonitorService, createGrpcTransport({ baseUrl: grpcUrl }));
  await expect(monitor.push({})).rejects.toThrow("stopping");
  await expect(monitor.push({}, { headers: { cookie: "a".repeat(20_000) } })).rejects.toThrow("metadata");
  await using connection = await RawConnection.open(grpcUrl);
  const stream = connection.call(pushPath, "application/grpc+proto").on("error", () => {});
  stream.write(envelope(Buffer.alloc(0), 0, 100));
  const ping = () => new Promise((resolve) => connection.session.ping(resolve));
  await ping().then(ping);
  vi.advanceTimersByTime(45_000);
  await once(stream, "close").then(ping);
  expect(recorded()).toEqual(["mon restarting 1", "mon headers_too_large 1", "mon request_timeout 1"]);
});

it.runIf(process.env.MON_TEST === "full")(
  "records a write that ends in 408",
  { timeout: 120_000 },
  async () => {
    const { post, recorded } = await openPorts();
    const [response] = await Promise.all(["/api/v1/write", pushPath].map((path) => text(post(path, "{"))));
    expect(response).toContain("HTTP/1.1 408 ");
    expect(recorded().sort()).toEqual(["mon request_timeout 1", "remote_write request_timeout 1"]);
  },
);
