import { once } from "node:events";
import { Agent, get, type IncomingMessage, type ServerResponse } from "node:http";
import type { Caller } from "@mon/rpc";
import { expect, it } from "vitest";
import { HttpServer, type HttpServerDeps } from "../src/ports/http-server.ts";

it("tells a caller whose request is in flight at closing not to reuse the connection (D6)", async () => {
  const begun = Promise.withResolvers<void>();
  const mayAnswer = Promise.withResolvers<void>();
  const rpc = {
    start() {},
    stop() {},
    serves: () => true,
    async handle(_request: IncomingMessage, response: ServerResponse): Promise<void> {
      begun.resolve();
      await mayAnswer.promise;
      response.end();
    },
  };
  const server = new HttpServer(
    {
      rpc: rpc as unknown as HttpServerDeps["rpc"],
      page: { serve: () => false },
      routes: {},
      admit: () => expect.unreachable(),
      hostNames: [],
      logger: { debug() {}, info() {}, warn() {}, error() {}, fatal() {} },
    },
    { connectionsMax: 1, connectionsPerAddressMax: 1 },
    undefined,
  );
  const port = await server.listen("127.0.0.1", 0);
  const request = get({ host: "127.0.0.1", port, agent: new Agent({ keepAlive: true }) });
  await begun.promise;
  const closed = server.close();
  mayAnswer.resolve();
  const [answer] = (await once(request, "response")) as [IncomingMessage];
  answer.resume();
  await closed;
  expect([answer.statusCode, answer.headers.connection]).toEqual([200, "close"]);
});

it.each([
  ["GET /api/v1/query", "application/json", '{"status":"error","errorType":"unavailable","error":"not yet"}'],
  ["GET /api/v1/hosts", "application/json", '{"error":"not yet"}'],
  ["GET /api/v2/alerts", "application/json", '"not yet"'],
  ["POST /v1/metrics", "application/json", '{"code":14,"message":"not yet"}'],
  ["POST /api/v1/otlp/v1/metrics", "application/x-protobuf", "\x08\x0e\x12\x07not yet"],
  ["POST /api/v1/write", "text/plain; charset=utf-8", "not yet\n"],
])("refuses %s in the route's format while it cannot check tokens", async (operation, type, body) => {
  const refusal = { code: "UNAVAILABLE", reason: "not yet", retryDelayMs: 1_000 };
  const server = new HttpServer(
    {
      rpc: { start() {}, stop() {}, serves: () => false } as unknown as HttpServerDeps["rpc"],
      page: { serve: () => false },
      routes: { [operation]: () => expect.unreachable() },
      admit: () => ({ refusal }) as Caller,
      hostNames: [],
      logger: { debug() {}, info() {}, warn() {}, error() {}, fatal() {} },
    },
    { connectionsMax: 100, connectionsPerAddressMax: 100 },
    undefined,
  );
  const port = await server.listen("127.0.0.1", 0);
  const [method = "", path] = operation.split(" ");
  const response = await fetch(`http://127.0.0.1:${port}${path}`, {
    method,
    headers: { "content-type": type },
  });
  const text = await response.text();
  server.destroy();
  await server.close();
  expect([response.status, response.headers.get("content-type"), text]).toEqual([503, type, body]);
  expect(response.headers.get("retry-after")).toBe("1");
});
