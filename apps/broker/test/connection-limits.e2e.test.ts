import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { readdirSync } from "node:fs";
import { type IncomingMessage, request } from "node:http";
import { connect, type Socket } from "node:net";
import { text } from "node:stream/consumers";
import { Code, createClient } from "@connectrpc/connect";
import { createGrpcTransport, Http2SessionManager } from "@connectrpc/connect-node";
import { AdminService, MonitorService, QueryService } from "@mon/proto";
import { describe, expect, it, onTestFinished } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { metricValue } from "../../../tools/harness/metrics-text.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { reportOf } from "./support/reports.ts";

const query = "/api/v1/query?query=1";
/** An empty remote write, compressed with Snappy. */
const emptyWrite = Buffer.of(0);

/** Opens connections one after another, so that the broker counts them in this order. */
async function open(port: number, count: number): Promise<Socket[]> {
  const sockets: Socket[] = [];
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
  });
  while (sockets.length < count) {
    sockets.push(connect(port, "127.0.0.1").on("error", () => {}));
    await once(sockets.at(-1)!, "connect");
  }
  return sockets;
}

async function send(socket: Socket, path: string, body?: Buffer) {
  const headers = {
    connection: "keep-alive",
    "content-type": "application/x-protobuf",
    "content-encoding": "snappy",
  };
  const sent = request({ createConnection: () => socket, path, method: body ? "POST" : "GET", headers });
  const [response] = (await once(sent.end(body), "response")) as [IncomingMessage];
  return { status: response.statusCode, ...response.headers, body: await text(response) };
}

it("by default, a burst of writes on 600 connections from one address is accepted", async () => {
  await using broker = await BrokerProcess.start();
  const sockets = await open(broker.httpPort, 600);
  const responses = await Promise.all(sockets.map((socket) => send(socket, "/api/v1/write", emptyWrite)));
  expect(new Set(responses.map(({ status }) => status))).toEqual(new Set([204]));
});

describe.runIf(process.platform === "linux")("with a limit on open files", () => {
  const push = () => ({ reports: [reportOf("web-1", Date.now(), [{ name: "up", value: 1 }])] });
  const setLimit = ({ pid }: BrokerProcess, max: number): void =>
    void execFileSync("prlimit", [`--pid=${pid}`, `--nofile=${max}:`]);

  it("idle connections leave descriptors for the store and for the other port, and the status names the limit", async () => {
    await using broker = await BrokerProcess.start();
    setLimit(broker, 256);
    await open(broker.httpPort, 300);
    await broker.logged("closed a connection at the limit on open files");
    expect((await broker.admin.status({})).findings).toContainEqual(
      expect.objectContaining({
        summary: expect.stringContaining("at the limit on open files (256, of which clients get 128)"),
      }),
    );
    expect((await broker.monitor.push(push())).outcome).toMatchObject({ reportsStored: 1 });
  });

  it("idle connections to the peer port leave descriptors too, and a broker can still join", async () => {
    await using cluster = await BrokerCluster.start(["a"]);
    const broker = cluster.broker("a");
    setLimit(broker, 256);
    await open(broker.peerPort!, 300);
    await broker.logged("closed a connection at the limit on open files");
    expect(readdirSync(`/proc/${broker.pid}/fd`).length).toBeLessThan(128);
    expect((await broker.admin.status({})).findings).toContainEqual(
      expect.objectContaining({
        summary: expect.stringMatching(`open files \\(256.* on port ${broker.peerPort}`),
      }),
    );
    await cluster.add("b");
    await cluster.settled(["a", "b"]);
  });

  it("a broker without any free descriptor reports its status, and stores samples afterwards", async () => {
    await using broker = await BrokerProcess.start();
    await broker.monitor.push(push());
    await broker.admin.status({});
    setLimit(broker, 3);
    expect((await broker.admin.status({})).process?.residentBytes).toBeGreaterThan(0);
    setLimit(broker, 256);
    expect((await broker.monitor.push(push())).outcome).toMatchObject({ reportsStored: 1 });
  });
});

// The harness has a few connections of its own, so these tests keep clear of the exact thresholds.
describe.each(["connectionsPerAddressMax", "connectionsMax"])("with limits.%s at 100", (limit) => {
  const args = ["--set", `limits.${limit}=100`];
  const message = expect.stringContaining(`limits.${limit} (100)`);

  it("the HTTP port refuses queries, then writes, then connections, and reports each", async () => {
    await using broker = await BrokerProcess.start({ args });
    const sockets = await open(broker.httpPort, 101);
    await broker.logged(`closed a connection at limits.${limit}`);
    const refusal = { status: 503, "retry-after": "1", connection: "close", body: message };
    expect(await send(sockets[95]!, "/api/v1/write", Buffer.alloc(4 << 20))).toMatchObject(refusal);
    expect(await send(sockets[94]!, "/mon.v1.MonitorService/Push", emptyWrite)).toMatchObject({
      ...refusal,
      "content-type": "application/json",
    });
    expect(await send(sockets[93]!, "/readyz")).toMatchObject({ status: 200 });
    expect(await send(sockets[85]!, "/api/v1/write", emptyWrite)).toMatchObject({ status: 204 });
    expect(await send(sockets[84]!, query)).toMatchObject(refusal);
    expect(await send(sockets[75]!, query)).toMatchObject({ status: 200, connection: "close" });
    expect(await send(sockets[65]!, query)).toMatchObject({ status: 200, connection: "keep-alive" });

    const { body } = await send(sockets[92]!, "/metrics");
    expect(metricValue(body, "mon_connection_limit_refusals_total", { limit, refused: "write" })).toBe(2);
    const { findings } = await broker.admin.status({});
    const where = `limits.${limit} (100), most recently from 127.0.0.1 on port ${broker.httpPort}`;
    expect(findings.filter(({ kind }) => kind === "connection_limit").map(({ summary }) => summary)).toEqual([
      expect.stringContaining(`at ${where}`),
      `refused 2 writes near ${where}`,
      `refused 1 query near ${where}`,
    ]);

    // Once the count has fallen, the connections that were opened last are served too.
    await Promise.all(sockets.slice(0, 50).map((socket) => once(socket.end().resume(), "close")));
    expect(await send(sockets[91]!, query)).toMatchObject({ status: 200 });
  });

  it("the gRPC port does the same, and keeps serving the agents that it has", async () => {
    await using broker = await BrokerProcess.start({ args });
    const push = { reports: [reportOf("web-1", Date.now(), [{ name: "up", value: 1 }])] };
    await broker.monitor.push(push);
    const sessionManager = new Http2SessionManager(broker.grpcUrl);
    onTestFinished(() => sessionManager.abort());
    const late = createGrpcTransport({ baseUrl: broker.grpcUrl, sessionManager });
    async function expectRefusal(call: Promise<unknown>): Promise<void> {
      await expect(call).rejects.toMatchObject({ code: Code.Unavailable, message });
      expect(await call.catch(({ metadata }) => metadata.get("retry-after"))).toBe("1");
      await expect.poll(() => sessionManager.state(), waiting).toBe("closed");
    }

    await open(broker.grpcPort, 84);
    await createClient(MonitorService, late).push(push);
    await expectRefusal(createClient(QueryService, late).listHosts({}));
    await open(broker.grpcPort, 10);
    await createClient(AdminService, late).status({});
    await expectRefusal(createClient(MonitorService, late).push(push));
    await open(broker.grpcPort, 10);
    await broker.logged(`closed a connection at limits.${limit}`);
    expect((await broker.monitor.push(push)).outcome).toMatchObject({ refusals: [] });
  });
});
