import { connect } from "node:net";
import { createClient } from "@connectrpc/connect";
import { AccessRole, BrokerState, FindingSeverity, FleetService, ImportService } from "@mon/proto";
import { MetricsService } from "@mon/proto/internal";
import { describe, expect, it, vi } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { TestAuthority } from "../../../tools/harness/certificate.ts";
import { metricValue } from "../../../tools/harness/metrics-text.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { AlertInbox } from "./support/alert-inbox.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { reportOf } from "./support/reports.ts";

const isFull = process.env.MON_TEST === "full";
const timeout = 300_000;
const token = `mon_${"a".repeat(16)}_${"a".repeat(43)}`;
const guarded = { token, env: { MON_ACCESS_ADMIN_TOKEN: token } };
const bearer = (secret: string) => ({ authorization: `Bearer ${secret}` });
const ranges = ["--set", "intake.ranges=[{metric: celsius, max: 100, action: mark}]"];
const pushPath = "/mon.v1.MonitorService/Push";
const temporalities = { delta: 1, cumulative: 2 };

async function post({ httpUrl }: BrokerProcess, path: string, body: string, headers = {}): Promise<void> {
  const response = await fetch(httpUrl + path, {
    method: "POST",
    body,
    headers: { "content-type": "application/json", ...headers },
  });
  await response.text();
}

function exportOf(temporality: keyof typeof temporalities): string {
  const dataPoints = [{ timeUnixNano: `${Date.now()}000000`, asInt: "3" }];
  const sum = { aggregationTemporality: temporalities[temporality], isMonotonic: true, dataPoints };
  const resource = { attributes: [{ key: "service.name", value: { stringValue: "shop" } }] };
  return JSON.stringify({
    resourceMetrics: [{ resource, scopeMetrics: [{ metrics: [{ name: "orders", sum }] }] }],
  });
}

const batchOf = (value: number) => ({
  reports: [reportOf("oven", Date.now(), [{ name: "celsius", value }])],
});

async function stream({ monitor }: BrokerProcess, batch: ReturnType<typeof batchOf>): Promise<void> {
  const batches = async function* () {
    yield batch;
  };
  for await (const { outcome } of monitor.report(batches())) expect(outcome?.refusals).toEqual([]);
}

async function listed({ transport }: BrokerProcess, headers = {}): Promise<string[]> {
  const { groups } = await createClient(FleetService, transport).listRejections({}, { headers });
  return groups
    .map(
      ({ protocol, cause, hostId, address, count }) => `${protocol} ${cause} ${hostId}@${address} ${count}`,
    )
    .sort();
}

describe("a broker records once, with the sender,", { timeout }, () => {
  it("each write without access, in every protocol, and no query", async () => {
    await using broker = await BrokerProcess.start({ env: guarded.env });
    const headers = bearer(token);
    for (const path of [pushPath, "/api/v1/write", "/v1/metrics", "/api/v1/import", "/api/v1/query"])
      await post(broker, path, "{}");
    await expect(stream(broker, batchOf(1))).rejects.toThrow("token");
    await expect(createClient(MetricsService, broker.transport).export({})).rejects.toThrow("token");
    await expect(createClient(ImportService, broker.transport).importSeries({})).rejects.toThrow("token");
    // The last of these are throttled, with the code that an oversized message also has.
    for (let i = 0; i < 8; i++) await post(broker, pushPath, "{}", bearer("wrong"));
    const agent = await broker.admin.createToken(
      { role: AccessRole.AGENT, hostPattern: "db-*" },
      { headers },
    );
    await post(broker, "/mon.v1.MonitorService/Register", '{"hostId":"oven"}', bearer(agent.token));
    await post(broker, "/v1/metrics", exportOf("cumulative"), bearer(agent.token));
    expect(await listed(broker, headers)).toEqual([
      "import unauthenticated @127.0.0.1 2",
      "mon permission_denied @127.0.0.1 1",
      "mon unauthenticated @127.0.0.1 10",
      "otlp host_not_allowed shop@127.0.0.1 1",
      "otlp unauthenticated @127.0.0.1 2",
      "remote_write unauthenticated @127.0.0.1 1",
    ]);
  });

  it("each write that is unreadable, too large, misdirected, invalid or marked", async () => {
    await using broker = await BrokerProcess.start({
      args: [...ranges, "--set", "limits.messageBytesMax=65536"],
    });
    for (const path of [pushPath, "/api/v1/write", "/v1/metrics", "/api/v1/import"])
      await post(broker, path, "{");
    await post(broker, pushPath, "{}", { "content-type": "text/plain" });
    await post(broker, pushPath, "{}", { "content-encoding": "zstd" });
    await post(broker, pushPath, "{}", { origin: "http://other.test" });
    for (const path of ["/api/v1/push", "/v1/traces"])
      await post(broker, path, "", { "content-type": "application/x-protobuf" });
    const large = { reports: [reportOf("a".repeat(70_000), 1, [])] };
    await expect(stream(broker, large)).rejects.toThrow("resource_exhausted");
    await expect(broker.monitor.push(large)).rejects.toThrow("resource_exhausted");
    await expect(fetch(broker.grpcUrl)).rejects.toThrow();
    await expect(fetch(broker.httpUrl.replace("http", "https"))).rejects.toThrow();
    await post(broker, "/v1/metrics", exportOf("delta"));
    const old = { metric: { __name__: "up", instance: "old" }, values: [1], timestamps: [1e12] };
    await post(broker, "/api/v1/import", JSON.stringify(old));
    for (const value of [Number.NaN, 9_999, 20]) await stream(broker, batchOf(value));
    expect(await listed(broker)).toEqual([
      "import malformed @127.0.0.1 1",
      "import timestamp_too_old old@127.0.0.1 1",
      "mon content_type @127.0.0.1 2",
      "mon malformed @127.0.0.1 1",
      "mon message_too_large @127.0.0.1 2",
      "mon name_refused @127.0.0.1 1",
      "mon outlier oven@127.0.0.1 1",
      "mon value_nan oven@127.0.0.1 1",
      "otlp delta_temporality shop@127.0.0.1 1",
      "otlp malformed @127.0.0.1 1",
      "remote_write content_type @127.0.0.1 1",
      "unknown wrong_path @127.0.0.1 1",
      "unknown wrong_protocol @127.0.0.1 2",
    ]);
    const metrics = await (await fetch(`${broker.httpUrl}/metrics`)).text();
    expect(metricValue(metrics, "mon_intake_outliers_total")).toBe(1);
  });

  it("each write during its shutdown, as a notice", async () => {
    await using first = await BrokerProcess.start();
    // A connection whose request has begun stays open during the shutdown.
    const sockets = await Promise.all(
      [pushPath, "/api/v1/write", "/v1/metrics", "/api/v1/import"].map(async (path) => {
        const socket = connect(first.httpPort, "127.0.0.1").resume();
        const type = path.endsWith("write") ? "x-protobuf\r\ncontent-encoding: snappy" : "json";
        const head = `POST ${path} HTTP/1.1\r\nhost: localhost\r\ncontent-type: application/${type}\r\n`;
        await new Promise((resolve) => socket.write(head, resolve));
        return socket;
      }),
    );
    await first.isReady();
    const stopped = first.stop();
    await expect.poll(() => first.isReady().catch(() => false), waiting).toBe(false);
    for (const socket of sockets) socket.write("content-length: 2\r\n\r\n{}");
    await stopped;
    await using second = await first.restart();
    const protocols = ["import", "mon", "otlp", "remote_write"];
    expect(await listed(second)).toEqual(protocols.map((protocol) => `${protocol} restarting @127.0.0.1 1`));
    const { findings } = await second.admin.status({});
    expect(findings.find(({ kind }) => kind === "writes_refused")?.severity).toBe(FindingSeverity.NOTICE);
  });

  it("each failed TLS handshake", async () => {
    await using broker = await BrokerProcess.start({ authority: new TestAuthority() });
    for (const url of [broker.httpUrl, broker.grpcUrl])
      await expect(fetch(url.replace("https", "http"))).rejects.toThrow();
    await vi.waitFor(
      async () => expect(await listed(broker)).toEqual(["unknown tls_handshake @127.0.0.1 2"]),
      waiting,
    );
  });
});

it("shows a member's rejections on the others, also after it has restarted", { timeout }, async () => {
  await using cluster = await BrokerCluster.start(["a", "b"]);
  await cluster.settled(["a", "b"]);
  for (const nodeId of ["a", "b", "b"]) await post(cluster.broker(nodeId), "/v1/metrics", exportOf("delta"));
  await cluster.broker("b").stop();
  await cluster.restart("b");
  await vi.waitFor(async () => {
    expect(await listed(cluster.broker("a"))).toEqual(["otlp delta_temporality shop@127.0.0.1 3"]);
    const { findings } = await cluster.broker("a").admin.status({});
    expect(findings.find(({ kind }) => kind === "samples_rejected")).toMatchObject({
      summary: "samples from shop at 127.0.0.1 were rejected (delta temporality)",
      meaning: expect.stringMatching(/^3 rejections/),
    });
  }, waiting);
});

it.runIf(isFull)(
  "MonReportsRefused, MonSamplesRejected and MonOutliersMarked fire for faulty senders, and end when they are fixed",
  { timeout },
  async () => {
    await using inbox = await AlertInbox.start();
    await using first = await BrokerProcess.start({
      ...guarded,
      args: [...inbox.args, ...ranges, "--node-id", "b1"],
      preload: inbox.preload,
    });
    let isFixed = false;
    // Requests fail while the broker restarts.
    const send = () =>
      Promise.allSettled([
        post(first, pushPath, "{}", isFixed ? bearer(token) : {}),
        post(first, "/v1/metrics", exportOf(isFixed ? "cumulative" : "delta"), bearer(token)),
        first.monitor.push(batchOf(isFixed ? 20 : 9_999)),
      ]);
    using _senders = setInterval(send, 500);
    const summaries = {
      MonReportsRefused:
        "broker b1 refuses writes from 127.0.0.1 (token missing or invalid): give the sender a valid token",
      MonSamplesRejected:
        "broker b1 rejects samples from shop (delta temporality): set the exporter's temporality",
      MonOutliersMarked: "broker b1 stores and marks samples from oven (outlier): check the sensor",
    };
    for (const [name, summary] of Object.entries(summaries))
      expect((await inbox.fires(name)).annotations.summary).toContain(summary);

    await first.stop();
    await using second = await first.restart();
    const metrics = await (await fetch(`${second.httpUrl}/metrics`, { headers: bearer(token) })).text();
    expect(Number(/^mon_rejection_span_seconds.*"shop"} (.*)/m.exec(metrics)?.[1])).toBeGreaterThanOrEqual(2);
    const { state } = await vi.waitFor(async () => {
      const status = await second.admin.status({});
      expect(status.findings.find(({ kind }) => kind === "writes_refused")?.severity).toBe(
        FindingSeverity.WARNING,
      );
      return status;
    }, waiting);
    expect(state).toBe(BrokerState.SERVING);

    isFixed = true;
    for (const name of Object.keys(summaries)) await inbox.ends(name);
  },
);
