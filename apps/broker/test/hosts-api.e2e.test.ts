import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type Client, Code, createClient } from "@connectrpc/connect";
import { createConnectTransport } from "@connectrpc/connect-node";
import { type HostScan, HostService, HostSource, HostState, ScanState } from "@mon/proto";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { z } from "zod";
import { appCommand } from "../../../tools/harness/app-command.ts";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { metricValue } from "../../../tools/harness/metrics-text.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { agentOf, LoopbackServer } from "./support/identity-server.ts";

const timeout = 300_000;
const secret = "what the agents and brokers of this test share";

let temp: TempDirectory;
let broker: BrokerProcess;
let hosts: Client<typeof HostService>;
/** Agents at 127.9.0.1 and other addresses, all on one port, and one at 127.0.0.1, which the broker must never contact. */
const servers = new Map<string, LoopbackServer>();
let port = 0;

beforeAll(async () => {
  temp = await TempDirectory.create();
  await writeFile(join(temp.path, "secret"), secret);
  const inside = await LoopbackServer.start("127.0.0.1", 0, agentOf("inside"));
  port = inside.port;
  servers.set("127.0.0.1", inside);
  const listeners = {
    "127.9.0.1": agentOf("one"),
    "127.9.0.77": agentOf("two"),
    "127.9.0.100": agentOf("stranger", { clusterId: "elsewhere" }),
    "127.9.0.200": agentOf("old", { protocol: { min: 0, max: 0 } }),
    "127.9.0.201": (_: unknown, response: import("node:http").ServerResponse) =>
      response.writeHead(302, { location: `http://127.0.0.1:${port}/identify` }).end(),
  };
  for (const [address, listener] of Object.entries(listeners))
    servers.set(address, await LoopbackServer.start(address, port, listener));
  const settings = {
    "hosts.ranges": '["127.9.0.0/16"]',
    "hosts.multicast.secretFile": join(temp.path, "secret"),
    "hosts.multicast.interfaces": '["127.9.9.9"]',
    "hosts.multicast.port": String(port),
  };
  broker = await BrokerProcess.start({
    preload: [import.meta.resolve("./support/rebinding-name.ts")],
    args: Object.entries(settings).flatMap(([key, value]) => ["--set", `${key}=${value}`]),
  });
  hosts = createClient(HostService, broker.transport);
}, timeout);
afterAll(async () => {
  await broker[Symbol.asyncDispose]();
  for (const server of servers.values()) await server[Symbol.asyncDispose]();
  await temp[Symbol.asyncDispose]();
});

interface Answer {
  readonly status: number;
  readonly body: unknown;
}

async function ask(method: string, path: string, sent?: unknown): Promise<Answer> {
  const response = await fetch(`${broker.httpUrl}${path}`, {
    method,
    ...(sent !== undefined && {
      headers: { "content-type": "application/json" },
      body: typeof sent === "string" ? sent : JSON.stringify(sent),
    }),
  });
  const text = await response.text();
  return { status: response.status, body: text === "" ? undefined : JSON.parse(text) };
}

const register = (sent: unknown): Promise<Answer> => ask("POST", "/api/v1/hosts", sent);

describe("/api/v1/hosts", { timeout }, () => {
  it("registers a host for a time, and again before that is over", async () => {
    const sent = { hostId: "web-1", address: `127.9.0.1:${port}`, labels: { zone: "a" }, leaseMs: 60_000 };
    const first = await register(sent);
    expect(first).toEqual({ status: 200, body: { hostId: "web-1", expiresAtMs: expect.any(Number) } });
    const again = await register({ hostId: "web-1", leaseMs: 120_000 });
    const endOf = ({ body }: Answer): number => (body as { expiresAtMs: number }).expiresAtMs;
    expect(endOf(again)).toBeGreaterThanOrEqual(endOf(first) + 60_000);
    expect(await ask("GET", "/api/v1/hosts/web-1")).toMatchObject({
      status: 200,
      body: { hostId: "web-1", labels: { zone: "a" }, sources: ["api"], addresses: [`127.9.0.1:${port}`] },
    });
  });

  it("asks the agent for a missing host id, and uses the address if there is no answer", async () => {
    expect(await register({ address: `127.9.0.77:${port}` })).toMatchObject({ body: { hostId: "two" } });
    const silent = await register({ address: `127.9.0.3:${port}` });
    expect(silent).toEqual({ status: 200, body: { hostId: `[127.9.0.3:${port}]`, expiresAtMs: null } });
    const path = `/api/v1/hosts/${encodeURIComponent(`[127.9.0.3:${port}]`)}`;
    expect((await ask("GET", path)).body).toMatchObject({ addresses: [`127.9.0.3:${port}`] });
    expect((await ask("DELETE", path)).status).toBe(204);
    expect((await ask("GET", path)).status).toBe(404);
  });

  it.each([
    [";rm -rf", "expected host:port"],
    ["http://127.9.0.1/", "expected host:port"],
    ["0x7f000001:PORT", "0x7f000001 is not an IP address"],
    ["127.0.0.1:PORT", "127.0.0.1 is in none of the ranges that are allowed"],
    // Its agent redirects requests to 127.0.0.1.
    ["127.9.0.201:PORT", "expected status 200, got 302"],
    // The name resolves to an allowed address during validation, and to 127.0.0.1 when the broker connects.
    ["rebinding.test:PORT", "127.0.0.1 is in none of the ranges that are allowed"],
    ["127.9.0.100:PORT", "it reports to cluster elsewhere"],
  ])("does not connect to %s for anybody, and says why", async (text, reason) => {
    const address = text.replace("PORT", String(port));
    const { status, body } = await register({ address });
    expect([status, body]).toEqual([
      400,
      { error: expect.stringContaining(reason), field: "address", value: address },
    ]);
    expect(servers.get("127.0.0.1")!.connections).toBe(0);
  });

  it.each([
    [{}, undefined, "expected a hostId or an address"],
    [{ hostId: "web 1" }, "hostId", 'got "web 1"'],
    [{ hostId: "a", port: 5 }, "port", "there is no such field"],
    [{ hostId: "a", labels: { zone: 5 } }, "labels.zone", "expected a text"],
    [{ hostId: "a", labels: { "a b": "c" } }, "labels.a b", "expected names of"],
    [{ hostId: "a", leaseMs: 9_999 }, "leaseMs", "expected a whole number from 10000 to 604800000, got 9999"],
    ["[1", undefined, "invalid JSON"],
    [[], undefined, "expected a mapping"],
  ])("refuses %j with the field and the value", async (sent, field, message) => {
    const { status, body } = await register(sent);
    expect([status, body]).toEqual([
      400,
      expect.objectContaining({ error: expect.stringContaining(message) }),
    ]);
    expect((body as { field?: string }).field).toBe(field);
  });

  it("takes no body that a page elsewhere could send, nor a large one (R32)", async () => {
    const url = `${broker.httpUrl}/api/v1/hosts`;
    const body = JSON.stringify({ hostId: "sent-by-a-page" });
    const plain = await fetch(url, { method: "POST", body });
    const headers = { "content-type": "application/json" };
    const foreign = await fetch(url, {
      method: "POST",
      body,
      headers: { ...headers, origin: "http://evil.test" },
    });
    const large = await fetch(url, { method: "POST", headers, body: `"${"x".repeat(4_194_304)}"` });
    expect([plain.status, foreign.status, large.status]).toEqual([415, 403, 413]);
    expect((await ask("GET", "/api/v1/hosts/sent-by-a-page")).status).toBe(404);
  });

  it("changes labels and maintenance, and leaves what is absent", async () => {
    await register({ hostId: "db-1", labels: { zone: "a" } });
    const untilMs = Date.now() + 3_600_000;
    const change = (sent: object): Promise<Answer> => ask("PATCH", "/api/v1/hosts/db-1", sent);
    expect(await change({ maintenance: { untilMs, reason: "disks" } })).toEqual({
      status: 204,
      body: undefined,
    });
    expect((await change({ labels: { zone: "b" } })).status).toBe(204);
    const now = async (): Promise<unknown> => (await ask("GET", "/api/v1/hosts/db-1")).body;
    expect(await now()).toMatchObject({
      labels: { zone: "b" },
      maintenance: { untilMs, by: "anonymous", reason: "disks" },
    });
    await change({ maintenance: null });
    expect(await now()).toMatchObject({ labels: { zone: "b" }, maintenance: null });
    expect(await change({ maintenance: { untilMs: 5 } })).toMatchObject({
      status: 400,
      body: { field: "maintenance.untilMs", value: 5 },
    });
    expect((await ask("PATCH", "/api/v1/hosts/unknown", { labels: {} })).status).toBe(404);
  });

  it("lists those of a state, a source, labels or a text", async () => {
    await register({ hostId: "filter-1", labels: { rack: "7", zone: "a" } });
    await register({ hostId: "filter-2", labels: { rack: "7" } });
    await broker.monitor.register({ hostId: "filter-3", agentName: "test", agentVersion: "1.0.0" });
    const idsOf = async (query: string): Promise<readonly string[]> => {
      const { body } = await ask("GET", `/api/v1/hosts?prefix=filter-&${query}`);
      return (body as { hosts: { hostId: string }[] }).hosts.map(({ hostId }) => hostId);
    };
    expect(await idsOf("label=rack=7")).toEqual(["filter-1", "filter-2"]);
    expect(await idsOf("label=rack=7&label=zone=a")).toEqual(["filter-1"]);
    expect(await idsOf("source=report&source=scan")).toEqual(["filter-3"]);
    expect(await idsOf("text=ER-2")).toEqual(["filter-2"]);
    expect(await idsOf("state=down")).toEqual([]);
    expect(await ask("GET", "/api/v1/hosts?state=ill")).toMatchObject({
      status: 400,
      body: { field: "state", value: "ill" },
    });
  });

  it("answers what its OpenAPI document says", async () => {
    const { body } = await ask("GET", "/api/v1/openapi.json");
    const { openapi, paths } = body as OpenApi;
    expect(openapi).toBe("3.1.0");
    await register({ hostId: "described", address: `127.9.0.1:${port}`, leaseMs: 60_000 });
    const calls: readonly (readonly [method: string, path: string, status: number, sent?: unknown])[] = [
      ["get", "/api/v1/openapi.json", 200],
      ["get", "/api/v1/hosts", 200],
      ["get", "/api/v1/hosts", 400],
      ["post", "/api/v1/hosts", 200, { hostId: "described", labels: { a: "b" } }],
      ["post", "/api/v1/hosts", 400, { hostId: "" }],
      ["get", "/api/v1/hosts/{key}", 200],
      ["patch", "/api/v1/hosts/{key}", 204, { maintenance: { reason: "x" } }],
      ["patch", "/api/v1/hosts/{key}", 400, {}],
      ["get", "/api/v1/hosts/{key}", 200],
      ["delete", "/api/v1/hosts/{key}", 204],
      ["delete", "/api/v1/hosts/{key}", 404],
    ];
    for (const [method, path, status, sent] of calls) {
      const query = status === 400 && method === "get" ? "?limit=0" : "";
      const answer = await ask(method.toUpperCase(), path.replace("{key}", "described") + query, sent);
      const operation = paths[path]![method]!;
      expect([method, path, answer.status]).toEqual([method, path, status]);
      const described = operation.responses[status]!.content?.["application/json"].schema;
      const result = described === undefined ? undefined : z.fromJSONSchema(described).safeParse(answer.body);
      expect([method, path, status, result?.error?.issues]).toEqual([method, path, status, undefined]);
      const wanted = operation.requestBody?.content["application/json"].schema;
      if (wanted !== undefined && sent !== undefined && status !== 400)
        expect(z.fromJSONSchema(wanted).safeParse(sent).error).toBeUndefined();
    }
    const described = Object.entries(paths).flatMap(([path, operations]) =>
      Object.keys(operations).flatMap((method) => (method === "parameters" ? [] : [`${method} ${path}`])),
    );
    expect(new Set(calls.map(([method, path]) => `${method} ${path}`))).toEqual(new Set(described));
  });
});

type JsonSchema = Parameters<typeof z.fromJSONSchema>[0];

interface OpenApi {
  readonly openapi: string;
  readonly paths: Readonly<
    Record<
      string,
      Readonly<
        Record<
          string,
          {
            readonly requestBody?: {
              readonly content: { readonly "application/json": { schema: JsonSchema } };
            };
            readonly responses: Readonly<
              Record<number, { readonly content?: { readonly "application/json": { schema: JsonSchema } } }>
            >;
          }
        >
      >
    >
  >;
}

describe("HostService", { timeout }, () => {
  it("finds hosts, pages them, and says who watches them", async () => {
    for (const hostId of ["page-1", "page-2", "page-3"])
      await hosts.registerHost({ hostId, labels: { test: "page" }, leaseMs: 60_000n });
    const query = { labels: { test: "page" }, pageSize: 2 };
    const first = await hosts.findHosts(query);
    expect([first.total, first.hosts.map(({ key }) => key)]).toEqual([3n, ["page-1", "page-2"]]);
    const { hosts: rest, nextPageToken } = await hosts.findHosts({
      ...query,
      pageToken: first.nextPageToken,
    });
    expect([rest.map(({ key }) => key), nextPageToken]).toEqual([["page-3"], ""]);
    expect(rest[0]!.brokerId).not.toBe("");
  });

  it("refuses with the codes that the contract names", async () => {
    await expect(hosts.getHost({ key: "unknown" })).rejects.toMatchObject({ code: Code.NotFound });
    await expect(hosts.unregisterHost({ key: "unknown" })).rejects.toMatchObject({ code: Code.NotFound });
    const invalid = { code: Code.InvalidArgument };
    await expect(hosts.registerHost({ address: "127.0.0.1:80" })).rejects.toMatchObject(invalid);
    await expect(hosts.findHosts({ pageSize: 1_001 })).rejects.toMatchObject(invalid);
    await expect(hosts.updateHost({ key: "unknown" })).rejects.toMatchObject(invalid);
  });

  it("tells of changes as they happen, by Connect at port 7480 too", async () => {
    const transport = createConnectTransport({ baseUrl: broker.httpUrl, httpVersion: "1.1" });
    const done = new AbortController();
    const changes = createClient(HostService, transport)
      .watchHosts({ prefix: "watched-", states: [HostState.HEALTHY] }, { signal: done.signal })
      [Symbol.asyncIterator]();
    // The first message confirms that the watch is active.
    expect((await changes.next()).value).toMatchObject({ key: "", missed: 0n });
    await broker.monitor.register({ hostId: "watched-1", agentName: "test", agentVersion: "1.0.0" });
    await broker.monitor.heartbeat({ hostId: "watched-1" });
    const { value } = await changes.next();
    expect(value).toMatchObject({ key: "watched-1", transition: { reason: "its heartbeat comes" } });
    done.abort();
    const { transitions, host } = await hosts.getHost({ key: "watched-1" });
    expect([transitions.at(-1)?.to, host?.agentVersion]).toEqual([HostState.HEALTHY, "1.0.0"]);
  });

  it("is in reflection and in health", async () => {
    expect(await broker.health.check({ service: HostService.typeName })).toMatchObject({ status: 1 });
  });
});

describe("a scan", { timeout }, () => {
  const over = async (scanId: string): Promise<HostScan> =>
    await vi.waitFor(
      async () => {
        const scan = (await hosts.listScans({})).scans.find((each) => each.scanId === scanId)!;
        expect(scan.state).not.toBe(ScanState.SCANNING);
        return scan;
      },
      { timeout, interval: 50 },
    );

  it("finds all agents of a range and nothing else, and says whom it has turned down", async () => {
    const begun = await hosts.startScan({ ranges: ["127.9.0.0/24"], port, probesPerSecond: 10_000 });
    const scan = await over(begun.scan!.scanId);
    expect(scan).toMatchObject({
      state: ScanState.DONE,
      addresses: 254n,
      looked: 254n,
      accepted: 2n,
      incompatible: 1n,
      foreign: 1n,
      notAgents: 1n,
    });
    expect(scan.rejected.map(({ address, reason }) => `${address} ${reason}`).sort()).toEqual([
      `127.9.0.100:${port} it reports to cluster elsewhere`,
      `127.9.0.200:${port} it supports protocol 0 to 0, and this cluster 1 to 1`,
      `127.9.0.201:${port} expected status 200, got 302`,
    ]);
    const { hosts: found } = await hosts.findHosts({ sources: [HostSource.SCAN] });
    expect(found.map(({ key }) => key)).toEqual(["one", "two"]);
    expect(servers.get("127.0.0.1")!.connections).toBe(0);
  });

  it("of the same ranges is shared by all callers until it is cancelled", async () => {
    const request = { port, probesPerSecond: 1 };
    const first = await hosts.startScan({ ...request, ranges: ["127.9.1.0/24", "127.9.2.0/24"] });
    const second = await hosts.startScan({ ...request, ranges: ["127.9.2.0/24", "127.9.1.7/24"] });
    expect(second.scan!.scanId).toBe(first.scan!.scanId);
    await hosts.cancelScan({ scanId: first.scan!.scanId });
    expect((await over(first.scan!.scanId)).state).toBe(ScanState.CANCELLED);
    await expect(hosts.cancelScan({ scanId: first.scan!.scanId })).rejects.toMatchObject({
      code: Code.NotFound,
    });
  });

  it.each([
    [["127.0.0.0/24"], "127.0.0.0/24 is in none of the ranges that are allowed"],
    [["10.0.0.1/33"], "expected an address or a range"],
    [["127.9.0.0/15"], "in none of the ranges"],
    [[], "expected 1 to 256 ranges, got 0"],
  ])("of %j does not begin", async (ranges, message) => {
    const refusal = { code: Code.InvalidArgument, rawMessage: expect.stringContaining(message) };
    await expect(hosts.startScan({ ranges })).rejects.toMatchObject(refusal);
  });
});

it("a real agent that sends beacons is asked who it is, and known", { timeout }, async () => {
  const { args, env } = appCommand("agent");
  const flags = {
    "--host-id": "beacon-1",
    "--broker": "http://127.0.0.1:1",
    "--listen": "127.9.9.9:0",
    "--beacon-secret-file": join(temp.path, "secret"),
    "--beacon-group": `239.255.77.79:${port}`,
    "--include": "uptime",
  };
  const agent = spawn(process.execPath, [...args, ...Object.entries(flags).flat()], {
    env,
    stdio: "ignore",
  });
  const ended = once(agent, "close");
  try {
    await vi.waitFor(
      async () => {
        const { host } = await hosts.getHost({ key: "beacon-1" });
        expect(host).toMatchObject({
          state: HostState.IDENTIFIED,
          agentVersion: JSON.parse(readFileSync(new URL("../../agent/package.json", import.meta.url), "utf8"))
            .version,
          sources: [HostSource.MULTICAST],
        });
      },
      { timeout, interval: 50 },
    );
  } finally {
    agent.kill("SIGKILL");
    await ended;
  }
  const text = await (await fetch(`${broker.httpUrl}/metrics`)).text();
  expect(metricValue(text, "mon_beacons_total", { outcome: "heard" })).toBeGreaterThanOrEqual(1);
});
