import { once } from "node:events";
import { readdir, rename, writeFile } from "node:fs/promises";
import { get, type IncomingMessage } from "node:http";
import { connect as connectHttp2 } from "node:http2";
import { connect, type Socket } from "node:net";
import { join } from "node:path";
import { Code, createClient } from "@connectrpc/connect";
import { AlertService, HostService, Reason } from "@mon/proto";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { reportOf, type TestSample } from "./support/reports.ts";

const one = { name: "one", value: 1 };

/** A report, with the reasons for which it is rejected before and after a key changes. */
interface Effect {
  readonly value: unknown;
  readonly samples: readonly TestSample[];
  /** How far in the future the report's timestamp is. */
  readonly aheadMs?: number;
  readonly before?: Reason;
  readonly after?: Reason;
}

const effects: Readonly<Record<string, Effect>> = {
  "intake.aheadMs": { value: "1h", samples: [one], aheadMs: 1_800_000, before: Reason.TIMESTAMP_TOO_NEW },
  "store.retentionMs": { value: "1h", samples: [one], aheadMs: -7_200_000, after: Reason.TIMESTAMP_TOO_OLD },
  "intake.names": { value: "reject", samples: [{ name: "a.b", value: 1 }], after: Reason.NAME_INVALID },
  "intake.keepNames": { value: true, samples: [{ name: "a b", value: 1 }], before: Reason.NAME_INVALID },
  "intake.units": {
    value: [{ metric: "one.*", unit: "ms" }],
    samples: [
      { name: "one.more", value: 1 },
      { name: "one_more_milliseconds", value: 1 },
    ],
    after: Reason.DUPLICATE_SERIES,
  },
  "intake.nan": {
    value: "keep",
    samples: [{ name: "one", value: Number.NaN }],
    before: Reason.VALUE_NAN,
  },
  "intake.infinite": {
    value: "keep",
    samples: [{ name: "one", value: Number.POSITIVE_INFINITY }],
    before: Reason.VALUE_INFINITE,
  },
  "intake.ranges": {
    value: [{ metric: "one", max: 0, action: "drop" }],
    samples: [one],
    after: Reason.VALUE_OUT_OF_RANGE,
  },
  "limits.samplesPerMessageMax": {
    value: 1,
    samples: [one, { name: "two", value: 2 }],
    after: Reason.TOO_MANY_SAMPLES,
  },
  "limits.seriesPerHostMax": {
    value: 1,
    samples: [one, { name: "two", value: 2 }],
    after: Reason.SERIES_LIMIT,
  },
  "limits.seriesPerSourceMax": {
    value: 1,
    samples: [
      { ...one, labels: { instance: "a" } },
      { ...one, labels: { instance: "b" } },
    ],
    after: Reason.SERIES_LIMIT,
  },
  "limits.labelsMax": {
    value: 1,
    samples: [{ ...one, labels: { a: "1", b: "2" } }],
    after: Reason.TOO_MANY_LABELS,
  },
  "limits.nameBytesMax": {
    value: 16,
    samples: [{ name: "n".repeat(17), value: 1 }],
    after: Reason.NAME_TOO_LONG,
  },
  "limits.labelValueBytesMax": {
    value: 16,
    samples: [{ ...one, labels: { a: "v".repeat(17) } }],
    after: Reason.LABEL_VALUE_INVALID,
  },
};

/** Returns the HTTP status of a request with the given `Host` header. */
async function statusFor(port: number, host: string): Promise<number | undefined> {
  const [response] = await once(
    get({ hostname: "127.0.0.1", port, path: "/healthz", headers: { host } }),
    "response",
  );
  (response as IncomingMessage).resume();
  return (response as IncomingMessage).statusCode;
}

/** Whether the HTTP port serves one more connection, from an address of this machine. The caller closes it. */
async function isServed(sockets: Socket[], localAddress: string): Promise<boolean> {
  const socket = connect({ host: "127.0.0.1", port: broker.httpPort, localAddress }).on("error", () => {});
  sockets.push(socket);
  socket.write("GET /healthz HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n");
  return await new Promise((resolve) =>
    socket.once("data", () => resolve(true)).once("close", () => resolve(false)),
  );
}

let temp: TempDirectory;
let broker: BrokerProcess;
const file = () => join(temp.path, "broker.yaml");

beforeAll(async () => {
  temp = await TempDirectory.create();
  await writeFile(file(), 'hosts.ranges: ["127.0.0.1"]');
  broker = await BrokerProcess.start({ args: ["--config", file(), "--set", "store.retentionGraceMs=0"] });
});
afterEach(async () => {
  if (broker.stdout.includes('"msg":"stopping"')) return;
  await broker.admin.rollBackConfig({ version: 0 });
});
afterAll(async () => {
  await broker[Symbol.asyncDispose]();
  await temp[Symbol.asyncDispose]();
});

async function set(key: string, value: unknown): Promise<void> {
  const text = typeof value === "string" ? value : JSON.stringify(value);
  const { outcome } = await broker.admin.changeConfig({ set: { [key]: text } });
  expect(outcome).toMatchObject({
    version: { changes: [{ key }] },
    brokers: [{ problems: [], restartKeys: [] }],
  });
}

async function push(hostId: string, samples: readonly TestSample[], aheadMs = 0) {
  return (await broker.monitor.push({ reports: [reportOf(hostId, Date.now() + aheadMs, samples)] })).outcome!;
}

const many = (count: number): TestSample[] =>
  Array.from({ length: count }, (_, i) => ({ name: `many_${i}`, value: i }));
const promql = (path: string, init?: RequestInit) => fetch(`${broker.httpUrl}/api/v1/${path}`, init);
/** A query that takes seconds. */
const slowQuery = "query?query=sum_over_time(quantile_over_time(0.5,vector(time())[2d:1s])[1d:1s])";

describe("takes effect without a restart:", () => {
  it.each(Object.keys(effects))("%s", async (key) => {
    const { value, samples, aheadMs, before, after } = effects[key]!;
    const reasonFor = async (hostId: string) => (await push(hostId, samples, aheadMs)).rejections[0]?.reason;
    const reasons = [await reasonFor(`before-${key}`)];
    await set(key, value);
    expect([...reasons, await reasonFor(`after-${key}`)]).toEqual([before, after]);
  });

  it.each([
    ["intake.lingerMs", "0"],
    ["intake.batchReportsMax", "1"],
    ["intake.batchBytesMax", "4KiB"],
  ])("%s, also for a report that waits", async (key, value) => {
    const isWaiting = async () => (await broker.admin.status({})).intake!.bytesInFlight > 0n;
    await set("intake.lingerMs", "1m");
    const pushed = push(key, many(500));
    await expect.poll(isWaiting).toBe(true);
    await set(key, value);
    await expect.poll(isWaiting).toBe(false);
    expect((await pushed).reportsStored).toBe(1);
  });

  it("intake.bytesInFlightMax", async () => {
    await set("intake.bytesInFlightMax", "5MiB");
    expect((await broker.admin.status({})).intake!.bytesInFlightMax).toBe(5n << 20n);
  });

  it("limits.messageBytesMax, and agents.heartbeatIntervalMs", async () => {
    await set("limits.messageBytesMax", "1KiB");
    await set("agents.heartbeatIntervalMs", "7s");
    await expect(push("large", many(100))).rejects.toMatchObject({ code: Code.ResourceExhausted });
    expect(await broker.monitor.register({ hostId: "agent" })).toMatchObject({ heartbeatIntervalMs: 7_000 });
  });

  it("limits.httpBodyBytesMax", async () => {
    const request = {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: `{${" ".repeat(2_000)}}`,
    };
    const isTaken = async () => (await fetch(`${broker.httpUrl}/mon.v1.AdminService/Status`, request)).ok;
    const before = await isTaken();
    await set("limits.httpBodyBytesMax", "1KiB");
    expect([before, await isTaken()]).toEqual([true, false]);
  });

  it("limits.httpIdleTimeoutMs", async () => {
    await set("limits.httpIdleTimeoutMs", "1s");
    const socket = connect(broker.httpPort, "127.0.0.1");
    const closed = once(socket, "close");
    socket.write("GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n");
    expect(String(await once(socket, "data"))).toMatch(/keep-alive: timeout=1\b/i);
    await closed;
  });

  it("limits.streamsPerConnectionMax", async () => {
    await set("limits.streamsPerConnectionMax", 5);
    const session = connectHttp2(broker.grpcUrl);
    const [settings] = await once(session, "remoteSettings");
    session.destroy();
    expect(settings).toMatchObject({ maxConcurrentStreams: 5, initialWindowSize: 1_048_576 });
  });

  it.each([
    ["limits.connectionsPerAddressMax", "127.0.0.2"],
    ["limits.connectionsMax", "127.0.0.3"],
  ])("%s", async (key, address) => {
    const sockets: Socket[] = [];
    const served = [await isServed(sockets, address), await isServed(sockets, address)];
    await set(key, 2);
    served.push(await isServed(sockets, address));
    for (const socket of sockets) socket.destroy();
    expect(served).toEqual([true, true, false]);
  });

  it("query.samplesMax", async () => {
    const reports = Array.from({ length: 1_100 }, (_, i) =>
      reportOf("long", Date.now() - 1_000 * i, [{ name: "long", value: i }]),
    );
    await broker.monitor.push({ reports });
    const before = (await promql("query?query=long[1h]")).status;
    await set("query.samplesMax", 1_000);
    expect([before, (await promql("query?query=long[1h]")).status]).toEqual([200, 422]);
  });

  it("query.timeoutMs", async () => {
    await set("query.timeoutMs", "100ms");
    expect(await (await promql(slowQuery)).text()).toContain("longer than 100 ms");
  });

  it("query.concurrencyMax", async () => {
    await set("query.concurrencyMax", 1);
    const ended = new AbortController();
    const slow = [1, 2].map(() => promql(slowQuery, { signal: ended.signal }).catch(() => undefined));
    const metrics = async () => await (await fetch(`${broker.httpUrl}/metrics`)).text();
    await expect.poll(metrics, { timeout: 20_000 }).toMatch(/^mon_queries_waiting 1$/m);
    ended.abort();
    await Promise.all(slow);
  });

  it("query.cacheBytesMax", async () => {
    const cached = async () =>
      /^mon_query_cache_bytes (\d+)$/m.exec(await (await fetch(`${broker.httpUrl}/metrics`)).text())![1];
    await push("cached", [one]);
    const end = Math.ceil(Date.now() / 1_000);
    await promql(`query_range?query=one&start=${end - 3_600}&end=${end}&step=1`);
    expect(await cached()).not.toBe("0");
    await set("query.cacheBytesMax", 0);
    expect(await cached()).toBe("0");
  });

  it("store.backup.everyMs", async () => {
    await set("store.backup.everyMs", "1d");
    await broker.logged("made a scheduled backup");
    expect(await readdir(join(broker.dataDir, "backups"))).toHaveLength(1);
  });

  it("log.level", async () => {
    await set("log.level", "error");
    await set("limits.labelsMax", 77);
    await set("log.level", "info");
    await expect.poll(() => broker.stdout).toContain('"changed":["log.level"]');
    expect(broker.stdout.match(/"changed":\["log.level"\]/g)).toHaveLength(1);
  });

  it("hosts.checks", async () => {
    const often = { intervalMs: 1_000, timeoutMs: 900 };
    await set("hosts.checks", [
      { hosts: "*", checkId: "port", kind: "tcp", port: broker.grpcPort, ...often },
    ]);
    const hosts = createClient(HostService, broker.transport);
    await hosts.registerHost({ hostId: "web-1", address: `127.0.0.1:${broker.grpcPort}` });
    await expect.poll(async () => (await hosts.getHost({ key: "web-1" })).checks[0]?.checkId).toBe("port");
  });

  it("alerts.everyMs, and alerts.starterRules", async () => {
    const alerts = createClient(AlertService, broker.transport);
    const groups = async () => (await alerts.listRuleGroups({})).groups;
    await set("alerts.everyMs", "1s");
    await expect
      .poll(async () => (await groups()).some(({ intervalMs }) => Number(intervalMs) === 1_000), waiting)
      .toBe(true);
    await set("alerts.starterRules", false);
    await expect.poll(groups, waiting).toEqual([]);
  });

  it("listen.hostNames, from a file that is replaced without a signal", async () => {
    const host = "mon.example.org";
    expect(await statusFor(broker.httpPort, host)).toBe(421);
    await writeFile(`${file()}.new`, `listen.hostNames: [${host}]`);
    await rename(`${file()}.new`, file());
    await expect.poll(() => statusFor(broker.httpPort, host)).toBe(200);
  });

  it("shutdown.drainTimeoutMs", async () => {
    await set("shutdown.drainTimeoutMs", "1ms");
    await broker.stop();
    expect(broker.stdout).toContain("could not stop within 1 ms");
  });
});
