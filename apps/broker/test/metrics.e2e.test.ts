import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { get } from "node:http";
import { get as getByTls } from "node:https";
import { join, resolve } from "node:path";
import { text } from "node:stream/consumers";
import { Code } from "@connectrpc/connect";
import { beforeAll, describe, expect, it, test, vi } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { TestAuthority } from "../../../tools/harness/certificate.ts";
import { freePorts } from "../../../tools/harness/free-port.ts";
import { metricValue, parseMetrics } from "../../../tools/harness/metrics-text.ts";
import { RedisServer } from "../../../tools/harness/redis/redis-server.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import lastRelease from "./fixtures/released/a1fba15/metrics.json" with { type: "json" };
import { BrokerCluster } from "./support/broker-cluster.ts";
import { promtoolWarnings } from "./support/promtool.ts";
import { reportOf } from "./support/reports.ts";

/** promtool warns about these names of prom-client, but they were released and must stay. */
const releasedWarnings = ["handles", "requests", "resources"].map(
  (what) => `nodejs_active_${what}_total non-counter metrics should not have "_total" suffix`,
);

const authority = new TestAuthority();

type SetUp = Exclude<keyof typeof lastRelease, "every">;

/** The ways in which a broker keeps data, each with metrics of its own. */
const setUps: Record<SetUp, () => Promise<BrokerProcess>> = {
  "with backups": async () => {
    const broker = await BrokerProcess.start({ args: ["--set", "store.backup.everyMs=1h"] });
    await broker.logged("made a scheduled backup");
    return broker;
  },
  "in a cluster": () =>
    BrokerProcess.start({ authority, args: ["--node-id", "a", "--bootstrap", "--peer-port", "0"] }),
  "in Redis": () =>
    BrokerProcess.start({
      args: ["--set", "store.kind=redis", "--set", `store.redis.url=redis://127.0.0.1:${redisPort}`],
    }),
};

let redisPort: number;

beforeAll(async () => {
  const directory = await TempDirectory.create();
  [redisPort] = (await freePorts(1)) as [number];
  const directives = { appendonly: "yes" };
  const redis = new RedisServer({ kind: "server", folder: directory.path, port: redisPort, directives });
  await redis.start();
  return async () => {
    await redis.stop();
    await directory[Symbol.asyncDispose]();
  };
});

/** The `/metrics` text of each set-up after a stored report, a rejected report and a failed query. */
const expositions = new Map<SetUp, string>();

describe.each(Object.keys(setUps) as SetUp[])("the metrics of a broker %s", (setUp) => {
  let exposition: string;

  beforeAll(async () => {
    await using broker = await setUps[setUp]();
    // Some metrics have a series only for the reasons or codes that have occurred.
    await broker.monitor.push({
      reports: [reportOf("web-1", Date.now(), [{ name: "up", value: 1 }]), reportOf("web-1", 1, [])],
    });
    await expect(broker.query.listHosts({ pageSize: 1_000_000 })).rejects.toMatchObject({
      code: Code.InvalidArgument,
    });
    exposition = await metricsOf(broker);
    expositions.set(setUp, exposition);
  });

  it("pass promtool, but for names that were released before", async () => {
    const warnings = await promtoolWarnings(["check", "metrics"], exposition);
    expect(warnings.filter((line) => !releasedWarnings.includes(line))).toEqual([]);
  });

  it("are all those of the last release, with their labels", () => {
    const names = new Set(
      parseMetrics(exposition).map(({ name, labels }) => {
        const labelNames = Object.keys(labels).sort();
        return labelNames.length === 0 ? name : `${name}{${labelNames}}`;
      }),
    );
    // The upgrade notes name these metrics of the old packed layout.
    const released = [...lastRelease.every, ...lastRelease[setUp]].filter(
      (name) => !name.startsWith("mon_redis_cache_"),
    );
    expect(released.filter((name) => !names.has(name))).toEqual([]);
  });

  it("tell of what it did", () => {
    const value = (name: string, labels = {}): number => metricValue(exposition, name, labels);
    expect(value("mon_ready")).toBe(1);
    expect(value("mon_intake_ack_duration_seconds_bucket", { le: "+Inf" })).toBe(1);
    expect(value("mon_query_duration_seconds_count", { method: "ListHosts" })).toBe(1);
    expect(value("mon_query_errors_total", { code: "invalid_argument" })).toBe(1);
    expect(value("mon_network_receive_bytes_total", { port: "grpc" })).toBeGreaterThan(100);
    expect(value("mon_network_transmit_bytes_total", { port: "grpc" })).toBeGreaterThan(100);
    const isEncrypted = setUp === "in a cluster";
    const validSeconds = value("mon_certificate_remaining_seconds", { certificate: "tls.certFile" });
    expect(validSeconds > 0).toBe(isEncrypted);
    expect(value("mon_disk_free_bytes")).toBeGreaterThan(0);
    const isOnDisk = setUp !== "in Redis";
    expect(value("mon_disk_sync_duration_seconds_count", { log: "reports" }) > 0).toBe(isOnDisk);
    expect(value("mon_network_transmit_bytes_total", { port: "outgoing" }) > 0).toBe(!isOnDisk);
  });
});

describe("the files of deploy", () => {
  const deploy = resolve(import.meta.dirname, "../../../deploy");
  const rules = join(deploy, "prometheus/alerts.yml");

  it("are rules that promtool takes", async () => {
    expect(await promtoolWarnings(["check", "rules", rules], "")).toEqual([]);
  });

  it.each([rules, join(deploy, "grafana/mon.json")])("name only metrics that there are: %s", async (file) => {
    const namesIn = (text: string): Set<string> => new Set(text.match(/\b(?:mon|process)_[a-z0-9_]+/g));
    const known = namesIn([...expositions.values()].join("\n"));
    const named = namesIn(await readFile(file, "utf8"));
    expect([...named].filter((name) => !known.has(name))).toEqual([]);
  });
});

test("queries by Prometheus's API are counted as those by gRPC are", async () => {
  await using broker = await BrokerProcess.start();
  for (const query of ["up", "up", "up{"])
    await (await fetch(`${broker.httpUrl}/api/v1/query?query=${query}`)).text();
  const exposition = await metricsOf(broker);
  expect(metricValue(exposition, "mon_query_duration_seconds_count", { method: "/api/v1/query" })).toBe(3);
  expect(metricValue(exposition, "mon_query_errors_total", { code: "invalid_argument" })).toBe(1);
});

test("a member that stands still is missed by its data, and counted as a stall and not a partition", async () => {
  await using cluster = await BrokerCluster.start(["a", "b"]);
  await cluster.settled(["a", "b"]);
  const [asked, still] = [cluster.broker("a"), cluster.broker("b")];
  const value = async (name: string): Promise<number> => metricValue(await metricsOf(asked), name);
  expect(await value("mon_copies_missing_ratio")).toBe(0);
  still.signal("SIGSTOP");
  await vi.waitFor(async () => expect(await value("mon_copies_missing_ratio")).toBeGreaterThan(0), waiting);
  await vi.waitFor(async () => expect(await value("mon_cluster_members_unreachable")).toBe(1), waiting);
  const stalls = await value("mon_cluster_stalls_total");
  still.signal("SIGCONT");
  await expect.poll(() => value("mon_cluster_stalls_total"), waiting).toBeGreaterThan(stalls);
  await cluster.settled(["a", "b"]);
  for (const broker of [asked, still])
    expect(metricValue(await metricsOf(broker), "mon_cluster_partitions_total")).toBe(0);
});

async function metricsOf({ httpUrl }: BrokerProcess): Promise<string> {
  const url = new URL("/metrics", httpUrl);
  const request = url.protocol === "https:" ? getByTls(url, { ca: authority.certificate }) : get(url);
  const [response] = await once(request, "response");
  return await text(response);
}
