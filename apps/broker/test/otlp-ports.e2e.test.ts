import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { request } from "node:https";
import { Code, createClient } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import { AdminService } from "@mon/proto";
import { MetricsService } from "@mon/proto/internal";
import { expect, it } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { TestAuthority } from "../../../tools/harness/certificate.ts";

it("the OTLP ports take metrics and nothing else, with the broker's certificate and tokens", {
  timeout: 300_000,
}, async () => {
  const authority = new TestAuthority();
  const ca = authority.certificate;
  const token = `mon_0123456789abcdef_${"x".repeat(43)}`;
  await using broker = await BrokerProcess.start({
    authority,
    args: ["--set", "listen.otlpGrpcPort=0", "--set", "listen.otlpHttpPort=0"],
    env: { MON_ACCESS_ADMIN_TOKEN: token },
  });
  const serving = broker.stdout.split("\n").find((line) => line.includes('"msg":"serving"'));
  const { otlpGrpcPort, otlpHttpPort } = JSON.parse(serving!);
  const headers = { authorization: `Bearer ${token}` };
  const dataPoints = [{ timeUnixNano: `${Date.now()}000000`, asDouble: 2.5 }];
  const body = JSON.stringify({
    resourceMetrics: [{ scopeMetrics: [{ metrics: [{ name: "wait", gauge: { dataPoints } }] }] }],
  });
  const statusOf = async (method: string, path: string, sent: object = headers): Promise<unknown> => {
    const all = { "content-type": "application/json", ...sent };
    const call = request({ host: "127.0.0.1", port: otlpHttpPort, method, path, ca, headers: all });
    const [response] = (await once(call.end(method === "POST" ? body : ""), "response")) as [IncomingMessage];
    return response.resume().statusCode;
  };
  expect(await statusOf("POST", "/v1/metrics", {})).toBe(401);
  expect(await statusOf("POST", "/v1/metrics")).toBe(200);
  for (const path of ["/", "/metrics"]) expect(await statusOf("GET", path)).toBe(404);
  expect((await broker.query.queryLatest({ name: "wait" }, { headers })).hosts).toHaveLength(1);

  const transport = createGrpcTransport({
    baseUrl: `https://127.0.0.1:${otlpGrpcPort}`,
    nodeOptions: { ca },
  });
  const metrics = createClient(MetricsService, transport);
  await expect(metrics.export({})).rejects.toMatchObject({ code: Code.Unauthenticated });
  expect((await metrics.export({}, { headers })).partialSuccess).toBeUndefined();
  const status = createClient(AdminService, transport).status({}, { headers });
  await expect(status).rejects.toMatchObject({ code: Code.Unimplemented });
  expect(await broker.stop()).toMatchObject({ code: 0 });
});
