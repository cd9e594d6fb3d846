import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { parse } from "yaml";
import { BrokerProcess } from "../harness/broker-process.ts";
import { freePorts } from "../harness/free-port.ts";
import { metricValue } from "../harness/metrics-text.ts";
import { RedisServer, removeFolder } from "../harness/redis/redis-server.ts";
import { waiting } from "../harness/waiting.ts";
import { root } from "../setup.mjs";

const timeout = 300_000;
const run = promisify(execFile);
const read = (file: string): string => readFileSync(path.join(root, file), "utf8");
const { services } = parse(read("deploy/container/compose.yaml"), { merge: true });
const names = Object.keys(services).filter((name) => /^redis-\d+$/.test(name));

const authFile = "/etc/redis-auth/auth.conf";
const password = "secret";

function directivesOf(name: string): Record<string, string> {
  const options: string[] = services[name].command.split(" --").slice(1);
  return Object.fromEntries(options.map((option) => option.split(" ")));
}

test("the Compose file has the Redis Cluster that the manual recommends", () => {
  const [, recommended] = /```text\n(cluster-enabled.*?)\n```/s.exec(read("docs/redis.md"))!;
  const directives = Object.fromEntries(recommended!.split("\n").map((line) => line.split(" ")));
  expect(names.map(directivesOf)).toEqual(Array(9).fill({ ...directives, include: authFile }));
});

describe.runIf(process.env.MON_TEST === "full")("the Redis Cluster of the Compose file", { timeout }, () => {
  const hostIds = Array.from({ length: 30 }, (_, i) => `web-${i}`);
  /** The servers by their addresses in the Compose file. */
  const servers = new Map<string, RedisServer>();
  /** A broker of each layout. */
  const brokers: BrokerProcess[] = [];
  let folder: string;
  let rounds = 0;

  const onLoopback = (text: string): string =>
    text.replace(/(\d+\.\d+\.\d+\.\d+)(:6379)?/g, (_, ip) => `127.0.0.1:${servers.get(ip)!.port}`);
  const serverOf = (name: string): RedisServer => servers.get(services[name].networks.default.ipv4_address)!;

  async function formCluster(): Promise<void> {
    const [shell, flags, script] = services["redis-cluster"].command;
    await run(
      shell,
      [
        flags,
        onLoopback(script)
          .replaceAll("$$", "$")
          .replaceAll("valkey-cli", "redis-cli")
          .replace(authFile, path.join(folder, "auth.conf")),
      ],
      { timeout: waiting.timeout },
    );
  }

  async function metricOf({ httpUrl }: BrokerProcess, name: string, labels = {}): Promise<number> {
    return metricValue(await (await fetch(`${httpUrl}/metrics`)).text(), name, labels);
  }

  async function expectFindings(...expected: RegExp[]): Promise<void> {
    for (const broker of brokers)
      await vi.waitFor(async () => {
        const lines = (await broker.admin.status({})).findings
          .filter(({ kind }) => /^(store_|data_|reports_)/.test(kind))
          .map(({ kind, summary, remedy }) => `${kind}: ${summary}; ${remedy}`);
        expect(lines).toEqual(expected.map((pattern) => expect.stringMatching(pattern)));
      }, waiting);
  }

  /** Writes a sample of every host without a retry, and reads those of all rounds. */
  async function expectWritesAndReads(): Promise<void> {
    const samples = [{ name: "load", value: ++rounds }];
    const reports = hostIds.map((hostId) => ({ hostId, timestampMs: BigInt(Date.now()), samples }));
    for (const { monitor, httpUrl } of brokers) {
      expect((await monitor.push({ reports })).outcome).toMatchObject({ reportsStored: hostIds.length });
      const response = await fetch(`${httpUrl}/api/v1/query?query=sum(count_over_time(load[1h]))`);
      const result = [{ metric: {}, value: [expect.any(Number), `${rounds * hostIds.length}`] }];
      expect(await response.json()).toEqual({ status: "success", data: { resultType: "vector", result } });
    }
  }

  beforeAll(async () => {
    folder = mkdtempSync(path.join(tmpdir(), "mon-compose-"));
    const include = path.join(folder, "auth.conf");
    writeFileSync(include, `requirepass ${password}\nmasterauth ${password}\n`);
    const ports = [...(await freePorts(2 * names.length))];
    for (const name of names) {
      const directives = { ...directivesOf(name), include, "cluster-port": ports.pop()! };
      const server = new RedisServer({
        kind: "server",
        folder: path.join(folder, name),
        port: ports.pop()!,
        directives,
      });
      servers.set(services[name].networks.default.ipv4_address, server);
      await server.start();
    }
    await formCluster();
    const nodes = onLoopback(services["mon-1"].environment.MON_STORE_REDIS_NODES);
    for (const layout of ["packed", "plain"]) {
      const redis = [`nodes=${nodes}`, `layout=${layout}`, `prefix=${layout}`, `password=${password}`].map(
        (one) => `store.redis.${one}`,
      );
      const settings = ["store.kind=redis", ...redis, "alerts.everyMs=1s", "alerts.starterRules=false"];
      brokers.push(await BrokerProcess.start({ args: settings.map((setting) => `--set=${setting}`) }));
    }
    await expectFindings();
    await expectWritesAndReads();
  }, timeout);

  afterAll(async () => {
    await Promise.all(brokers.map((broker) => broker[Symbol.asyncDispose]()));
    await Promise.all(Array.from(servers.values(), (server) => server.kill()));
    removeFolder(folder);
  });

  test("gets a sample of the canary in each shard of the plain layout", async () => {
    for (const name of names.slice(0, 3)) {
      const args = [
        "-a",
        password,
        "-p",
        `${serverOf(name).port}`,
        "KEYS",
        "plain:metrics:*0000-00-00T02-0*",
      ];
      await expect.poll(async () => (await run("redis-cli", args)).stdout, waiting).toContain("plain");
    }
  });

  test.each([
    ["a replica", "redis-5"],
    ["a primary", "redis-1"],
  ])("accepts all writes without %s, and the status warns of the next failure", async (_, name) => {
    await serverOf(name).kill();
    await expectFindings(/^store_at_risk: .* one more failure stops its writes/);
    await expectWritesAndReads();
    await serverOf(name).start();
    await formCluster();
    await expectFindings();
  });

  test("refuses writes after two failures in a shard, which counts as downtime and not as damage", async () => {
    const replicas = ["redis-6", "redis-9"].map(serverOf);
    const canaryFailures = (broker: BrokerProcess) =>
      metricOf(broker, "mon_canary_consecutive_failures", { step: "write" });
    await Promise.all(replicas.map((server) => server.kill()));
    for (const broker of brokers) {
      // This shard has the journals of the packed layout, which therefore refuses all reports.
      const isPacked = broker === brokers[0];
      await expect.poll(() => canaryFailures(broker), waiting).toBeGreaterThanOrEqual(2);
      const { findings, store, availability, refusesReports } = await broker.admin.status({});
      expect(findings[0]).toMatchObject({
        kind: isPacked ? "store_unavailable" : "reports_refused",
        remedy: expect.stringContaining("add a replica"),
      });
      expect([store!.damage, refusesReports]).toEqual([[], isPacked]);
      await expect
        .poll(() => metricOf(broker, "mon_availability_ratio", { window: "1h" }), waiting)
        .toBeLessThan(availability!.hourPercent / 100 - 0.01);
    }
    await Promise.all(replicas.map((server) => server.start()));
    // Redis may have given the primary a replica of another shard.
    await formCluster();
    await expectFindings();
    await expectWritesAndReads();
    for (const broker of brokers) {
      const successes = () => metricOf(broker, "mon_canary_checks_total", { result: "ok" });
      await expect.poll(successes, waiting).toBeGreaterThan(await successes());
    }
  });
});
