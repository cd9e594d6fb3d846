import { execFile } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { Code, createClient } from "@connectrpc/connect";
import { Durability, HostService, Reason } from "@mon/proto";
import { verifyBackup } from "@mon/store/backup";
import { Redis } from "ioredis";
import { describe, expect, it, vi } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { metricValue } from "../../../tools/harness/metrics-text.ts";
import { type RedisDeployment, startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { redisSettings } from "../../../tools/harness/redis/settings.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { acceptLosses } from "./support/losses.ts";
import { queryRange, reportOf } from "./support/reports.ts";

const timeout = 300_000;
const waiting = { timeout: 60_000, interval: 50 };

async function timeLeftOf(key: string, { servers }: RedisDeployment): Promise<number> {
  const redis = new Redis({ port: servers[0]!.port });
  try {
    return await redis.pttl(key);
  } finally {
    redis.disconnect();
  }
}

async function brokerOn(deployment: RedisDeployment, ...settings: string[]): Promise<BrokerProcess> {
  const args = [...redisSettings(deployment), ...settings].flatMap((setting) => ["--set", setting]);
  return await BrokerProcess.start({ args });
}

/** The outcome of a report that may be sent again. */
const refused = {
  reportsStored: 0,
  durability: Durability.UNSPECIFIED,
  rejections: [],
  refusals: [{ reportIndex: 0 }],
  retryDelayMs: expect.toSatisfy((delayMs: number) => delayMs > 0),
};

/** Reports one value. */
async function report(broker: BrokerProcess, hostId: string, value: number) {
  const now = Date.now();
  const { outcome } = await broker.monitor.push({ reports: [reportOf(hostId, now, [{ name: "v", value }])] });
  return { ...outcome!, timestampMs: now };
}

/** Stores a sample, and has a delete flush the journal. @returns the key of the newest segment of the earliest window */
async function flushedSegment(broker: BrokerProcess, redis: Redis, timestampMs: number): Promise<string> {
  const reports = [
    reportOf("db-1", timestampMs, [
      { name: "v", value: 1 },
      { name: "other", value: 1 },
    ]),
  ];
  await vi.waitFor(
    async () => expect((await broker.monitor.push({ reports })).outcome?.reportsStored).toBe(1),
    waiting,
  );
  await fetch(`${broker.httpUrl}/api/v1/admin/tsdb/delete_series?match[]=other`, { method: "POST" });
  await fetch(`${broker.httpUrl}/api/v1/admin/tsdb/clean_tombstones`, { method: "POST" });
  const hourOf = (key: string): number => Number(/_(\d+)\.seg/.exec(key)![1]);
  return (await redis.keys("monitor:blob:*")).sort((a, b) => hourOf(a) - hourOf(b) || (a < b ? 1 : -1))[0]!;
}

/** After ten seconds, the broker adds two series under its own id, which hold the history of the host's state. */
function expectOneSeries(store: { hosts: bigint; series: bigint } | undefined): void {
  expect(["1 hosts, 1 series", "2 hosts, 3 series"]).toContain(
    `${store?.hosts} hosts, ${store?.series} series`,
  );
}

async function readiness(broker: BrokerProcess): Promise<[status: number, text: string]> {
  const response = await fetch(`${broker.httpUrl}/readyz`);
  return [response.status, await response.text()];
}

// These tests mostly wait, so they run concurrently.
describe.concurrent("a broker on Redis", { timeout }, () => {
  it("answers an instant query without fetching the other series of a host", async () => {
    await using deployment = await startDeployment("standalone");
    await using broker = await brokerOn(deployment, "alerts.starterRules=false");
    const samples = Array.from({ length: 2_000 }, (_, i) => ({ name: `metric_${i}`, value: i + 1 }));
    const reports = [30_000, 15_000, 0].map((agoMs) => reportOf("wide", Date.now() - agoMs, samples));
    await broker.monitor.push({ reports });
    const redis = new Redis({ port: deployment.servers[0]!.port });
    using _connection = { [Symbol.dispose]: () => redis.disconnect() };
    const sentBytes = async () => Number(/total_net_output_bytes:(\d+)/.exec(await redis.info("stats"))![1]);
    // The first queries read the index of the host, and the broker's own work can add to any of them.
    await vi.waitFor(async () => {
      const before = await sentBytes();
      const response = await fetch(`${broker.httpUrl}/api/v1/query?query=metric_7`);
      expect(await response.json()).toMatchObject({
        data: { result: [{ value: [expect.any(Number), "8"] }] },
      });
      expect((await sentBytes()) - before).toBeLessThan(8 * samples.length);
    }, waiting);
  });

  it.each([
    ["standalone", 1],
    ["sentinel", 3],
    ["cluster", 2],
  ] as const)(
    "%s: takes reports in as many copies as asked for, answers, and drains",
    async (kind, copies) => {
      await using deployment = await startDeployment(kind);
      await using broker = await brokerOn(deployment, `store.redis.copies=${copies}`);
      await vi.waitFor(async () => expect((await readiness(broker))[0]).toBe(200), waiting);
      const { timestampMs, ...outcome } = await report(broker, "web-1", 42);
      expect(outcome).toMatchObject({ durability: Durability.PROCESS, copies });
      const { hosts } = await broker.query.queryLatest({ hosts: ["web-1"] });
      expect(hosts[0]?.values[0]?.sample?.value).toBe(42);
      const { series, summary } = await queryRange(broker.query, {
        name: "v",
        startMs: BigInt(timestampMs - 1_000),
        endMs: BigInt(timestampMs),
      });
      expect([series[0]?.points, summary.partial, summary.ageMs]).toEqual([[[timestampMs, 42]], false, 0]);
      // Only segments are read from replicas, so the result is current.
      const old = await queryRange(broker.query, {
        name: "v",
        startMs: BigInt(timestampMs - 1_000),
        endMs: BigInt(timestampMs),
        ageMsMax: 60_000,
      });
      expect(old.series).toEqual(series);
      expect(old.summary.ageMs).toBe(0);

      const { store, problems } = await broker.admin.status({});
      // These copies need every server of a shard.
      const shardsAtRisk = { standalone: 0, sentinel: 1, cluster: 3 }[kind];
      expect(problems).toEqual(Array(shardsAtRisk).fill(expect.stringContaining("one more failure")));
      expect(store).toMatchObject({ kind: "redis", copies });
      expectOneSeries(store);
      expect(store?.servers).toHaveLength(kind === "cluster" ? 3 : 1);
      expect(store?.servers[0]).toMatchObject({
        problem: "",
        replicas: copies - 1,
        persistence: "append-only file, synced everysec",
        evictionPolicy: "noeviction",
      });
      expect(store?.warnings).toEqual([]);
      const metrics = await (await fetch(`${broker.httpUrl}/metrics`)).text();
      const server = store!.servers[0]!.name;
      expect(metricValue(metrics, "mon_redis_up", { server })).toBe(1);
      expect(metricValue(metrics, "mon_redis_breaker_open", { server, purpose: "write" })).toBe(0);
      expect(metricValue(metrics, "mon_redis_connections", { server, purpose: "write" })).toBe(1);
      expect(await broker.stop()).toMatchObject({ code: 0 });
    },
  );

  it("starts while Redis is down, says so, and takes reports when it is there", async () => {
    await using deployment = await startDeployment("standalone");
    await deployment.servers[0]!.stop();
    await using broker = await brokerOn(deployment);
    expect((await fetch(`${broker.httpUrl}/healthz`)).status).toBe(200);
    const [status, text] = await readiness(broker);
    expect([status, text]).toEqual([503, expect.stringMatching(/^degraded\nredis at 127.0.0.1:/)]);
    expect(await report(broker, "web-1", 1)).toMatchObject(refused);
    await expect(broker.query.queryLatest({ hosts: ["web-1"] })).rejects.toMatchObject({
      code: Code.Unavailable,
    });
    expect((await broker.admin.status({})).store).toMatchObject({ kind: "redis", hosts: 0n });

    await deployment.servers[0]!.start();
    await vi.waitFor(async () => expect((await readiness(broker))[0]).toBe(200), waiting);
    expect(await report(broker, "web-1", 1)).toMatchObject({ reportsStored: 1 });
  });

  it("knows over a new data directory who has reported lately, whether they still do or not", async () => {
    await using deployment = await startDeployment("standalone");
    const hosts = ["web-1", "web-2"];
    {
      await using broker = await brokerOn(deployment);
      for (const hostId of hosts) expect(await report(broker, hostId, 1)).toMatchObject({ reportsStored: 1 });
      await broker.stop();
    }
    await using broker = await brokerOn(deployment);
    const stored = await broker.query.listHosts({ prefix: "web-" });
    expect(stored.hosts.map(({ hostId }) => hostId)).toEqual(hosts);
    const watched = createClient(HostService, broker.transport);
    await vi.waitFor(async () => {
      const found = (await watched.findHosts({ text: "web-" })).hosts;
      expect(found.map(({ key }) => key)).toEqual(hosts);
    }, waiting);
  });

  it("refuses while Redis is away or hangs, with what it knew in its status, and recovers by itself (D2)", async () => {
    await using deployment = await startDeployment("standalone");
    const [server] = deployment.servers;
    await using broker = await brokerOn(deployment);
    const firstMs = Date.now();
    const first = { reports: [reportOf("web-1", firstMs, [{ name: "v", value: 1 }])] };
    expect((await broker.monitor.push(first)).outcome).toMatchObject({ reportsStored: 1 });
    expectOneSeries((await broker.admin.status({})).store);
    for (const [lose, regain] of [
      [() => server!.signal("SIGSTOP"), () => server!.signal("SIGCONT")],
      [() => server!.kill(), () => server!.startEmpty()],
    ] as const) {
      await lose();
      await vi.waitFor(async () => expect((await readiness(broker))[0]).toBe(503), waiting);
      expect(await report(broker, "web-1", 2)).toMatchObject(refused);
      await expect(
        queryRange(broker.query, { name: "v", startMs: 0n, endMs: BigInt(Date.now()) }),
      ).rejects.toMatchObject({ code: Code.Unavailable });
      expectOneSeries((await broker.admin.status({})).store);
      await regain();
      await vi.waitFor(async () => expect((await readiness(broker))[0]).toBe(200), waiting);
      await vi.waitFor(async () => expect((await report(broker, "web-1", 3)).reportsStored).toBe(1), waiting);
    }
    await broker.logged("lost a server of the store");
    await broker.logged("connected to a server of the store");
    // The server was killed, and had no data on disk.
    await vi.waitFor(async () => {
      const { store } = await broker.admin.status({});
      expect(store?.damage).toEqual([expect.stringMatching(/came back without the data it had$/)]);
    }, waiting);
    // The report is not dropped as a duplicate, although it was stored before the data was lost (R9).
    expect((await broker.monitor.push(first)).outcome).toMatchObject({ reportsStored: 1 });
    const range = { name: "v", startMs: BigInt(firstMs), endMs: BigInt(firstMs) };
    expect((await queryRange(broker.query, range)).series[0]?.points).toEqual([[firstMs, 1]]);
  });

  it("says that Redis has lost its data, also when both were off meanwhile", async () => {
    await using deployment = await startDeployment("standalone");
    await using directory = await TempDirectory.create();
    const args = redisSettings(deployment).flatMap((setting) => ["--set", setting]);
    const damageAtStart = async (accepts = false): Promise<readonly string[]> => {
      await using broker = await BrokerProcess.start({ args, dataDir: directory.path });
      await vi.waitFor(async () => expect((await readiness(broker))[0]).toBe(200), waiting);
      const { store } = await broker.admin.status({});
      if (accepts) await acceptLosses(broker);
      return store!.damage;
    };
    expect(await damageAtStart()).toEqual([]);
    expect(await damageAtStart()).toEqual([]);
    const [server] = deployment.servers;
    await server!.kill();
    await server!.startEmpty();
    expect(await damageAtStart()).toEqual([expect.stringMatching(/came back without the data it had$/)]);
    expect(await damageAtStart(true)).toHaveLength(1);
    expect(await damageAtStart()).toEqual([]);
  });

  it("a shard that is emptied before a start or a backup makes queries warn, and the backup incomplete (P5)", async () => {
    await using deployment = await startDeployment("cluster", { clusterReplicas: 0 });
    await using directory = await TempDirectory.create();
    const args = redisSettings(deployment).flatMap((setting) => ["--set", setting]);
    const start = async (): Promise<BrokerProcess> => {
      const broker = await BrokerProcess.start({ args, dataDir: directory.path });
      await vi.waitFor(async () => expect((await readiness(broker))[0]).toBe(200), waiting);
      return broker;
    };
    const empty = (shard: number) =>
      promisify(execFile)("redis-cli", ["-p", `${deployment.servers[shard]!.port}`, "FLUSHALL"]);
    const lossesOfBackup = async ({ admin }: BrokerProcess) => {
      const pieces: Uint8Array[] = [];
      for await (const { chunk } of admin.backup({ versionMax: 2 })) pieces.push(chunk);
      return (await verifyBackup(pieces)).losses ?? [];
    };
    await using first = await start();
    expect(await lossesOfBackup(first)).toHaveLength(0);
    await first.stop();
    await empty(2);
    await using second = await start();
    const response = await fetch(`${second.httpUrl}/api/v1/query?query=v[1h]`);
    expect(await response.text()).toContain("came back without the data it had");
    expect(await lossesOfBackup(second)).toHaveLength(1);
    await empty(1);
    expect(await lossesOfBackup(second)).toHaveLength(2);
  });

  it("is degraded and ready while a primary without journals is away, and accepts all reports (D2)", async () => {
    // Long enough that no replica takes over.
    await using deployment = await startDeployment("cluster", { downAfterMs: 60_000 });
    await using broker = await brokerOn(deployment);
    await vi.waitFor(async () => expect((await readiness(broker))[0]).toBe(200), waiting);
    const [gone] = deployment.servers;
    await gone!.kill();
    const name = `127.0.0.1:${gone!.port}`;
    await vi.waitFor(async () => {
      expect(await readiness(broker)).toEqual([200, expect.stringContaining(`degraded\nredis at ${name}`)]);
    }, waiting);
    const at = Date.now();
    const hosts = Array.from({ length: 60 }, (_, i) => `host-${i}`);
    const reports = hosts.map((hostId) => reportOf(hostId, at, [{ name: "v", value: 1 }]));
    const { outcome } = await broker.monitor.push({ reports });
    expect(outcome).toMatchObject({ reportsStored: hosts.length, refusals: [] });
    const { store, problems, findings } = await broker.admin.status({});
    expect(findings[0]).toMatchObject({ kind: "shard_unavailable" });
    expect(problems).toEqual([expect.stringContaining(name)]);
    expect(store!.servers.map(({ problem }) => problem === "").toSorted()).toEqual([false, true, true]);
  });

  it("is not ready while the server takes no writes, by memory or by too few replicas", async () => {
    await using deployment = await startDeployment("standalone", { directives: { maxmemory: "1mb" } });
    await using broker = await brokerOn(deployment, "store.redis.copies=2");
    expect(await readiness(broker)).toEqual([
      503,
      expect.stringMatching(/OOM|replicas are in sync, but 2 copies need 1/),
    ]);
    expect(await report(broker, "web-1", 1)).toMatchObject(refused);
  });

  it("never shows the password", async () => {
    await using temp = await TempDirectory.create();
    const password = "s3cret-of-redis";
    await using deployment = await startDeployment("standalone", { directives: { requirepass: password } });
    const file = join(temp.path, "password");
    await writeFile(file, `${password}\n`);
    await using broker = await brokerOn(deployment, `store.redis.passwordFile=${file}`);
    expect(await report(broker, "web-1", 1)).toMatchObject({ reportsStored: 1 });
    const status = await broker.admin.status({});
    const shown = JSON.stringify([status.store?.location, status.store?.servers.map(({ name }) => name)]);
    await deployment.servers[0]!.kill();
    await vi.waitFor(async () => expect((await readiness(broker))[0]).toBe(503), waiting);
    const [, text] = await readiness(broker);
    expect(`${shown}${text}${broker.stdout}${broker.stderr}`).not.toContain(password);
  });

  it("ends with 73 when the password is wrong, or it is another deployment", async () => {
    await using deployment = await startDeployment("standalone", { directives: { requirepass: "right" } });
    await expect(brokerOn(deployment, "store.redis.password=wrong")).rejects.toThrow(
      /exit code 73: .*WRONGPASS/s,
    );
    await using plain = await startDeployment("standalone");
    const asCluster = { ...plain, kind: "cluster" } as const;
    await expect(brokerOn(asCluster)).rejects.toThrow(/exit code 73: .*expected a node of a cluster/s);
  });

  it("cleans its store when it is told to, and says what that would do", async () => {
    await using deployment = await startDeployment("standalone");
    await using broker = await brokerOn(deployment);
    const redis = new Redis({ port: deployment.servers[0]!.port });
    const key = await flushedSegment(broker, redis, Date.now());
    await redis.persist(key);
    const cleaned = async (dryRun: boolean) => {
      const messages = [];
      for await (const message of broker.admin.cleanStore({ dryRun, purgeMemory: true }))
        messages.push(message);
      return messages.at(-1);
    };
    const outcome = { isDone: true, keysRemoved: 0n, expiriesSet: 1n, hostsRemoved: 0n };
    expect(await cleaned(true)).toMatchObject(outcome);
    expect(await redis.pttl(key)).toBe(-1);
    expect(await redis.info("commandstats")).not.toContain("memory|purge");
    expect(await cleaned(false)).toMatchObject(outcome);
    expect(await redis.info("commandstats")).toContain("memory|purge:calls=1,");
    expect(await redis.pttl(key)).toBeGreaterThan(6 * 86_400_000);
    redis.disconnect();
    expect(await cleaned(false)).toMatchObject({ ...outcome, expiriesSet: 0n });
  });

  it("takes over at SIGHUP how long its file says that data is kept", async ({ expect }) => {
    await using temp = await TempDirectory.create();
    await using deployment = await startDeployment("standalone");
    const file = join(temp.path, "broker.yaml");
    const write = (retentionMs: string): Promise<void> =>
      writeFile(
        file,
        `store:
  retentionRules:
    - { hosts: "db-*", retentionMs: ${retentionMs} }
  redis:
    hostRetentionMs: ${retentionMs}
`,
      );
    await write("1d");
    const settings = redisSettings(deployment).flatMap((setting) => ["--set", setting]);
    await using broker = await BrokerProcess.start({ args: ["--config", file, ...settings] });
    const old = { reports: [reportOf("db-1", Date.now() - 20 * 86_400_000, [{ name: "v", value: 1 }])] };
    expect((await broker.monitor.push(old)).outcome).toMatchObject({ reportsStored: 0, rejections: [{}] });
    const recent = { reports: [reportOf("web-1", Date.now(), [{ name: "v", value: 1 }])] };
    expect((await broker.monitor.push(recent)).outcome).toMatchObject({ reportsStored: 1 });
    await write("30d");
    broker.signal("SIGHUP");
    await broker.logged("configuration reloaded");
    // The retention changes once the new version of the configuration is on disk.
    await expect
      .poll(() => broker.monitor.push(old))
      .toMatchObject({ outcome: { reportsStored: 1, rejections: [] } });
    expect(await timeLeftOf("monitor:manifest:{m}", deployment)).toBeGreaterThan(29 * 86_400_000);
    await write("none");
    broker.signal("SIGHUP");
    await broker.logged("could not read the configuration again");
    expect((await broker.monitor.push(old)).outcome).toMatchObject({ reportsStored: 1 });
  });

  it("expires data by the previous retention during the grace period, which can be ended when Redis is full", async () => {
    await using deployment = await startDeployment("standalone");
    await using broker = await brokerOn(deployment, "store.retentionMs=30d");
    await vi.waitFor(async () => expect((await readiness(broker))[0]).toBe(200), waiting);
    const redis = new Redis({ port: deployment.servers[0]!.port });
    using _ = { [Symbol.dispose]: () => redis.disconnect() };
    await broker.admin.changeConfig({ set: { "store.retentionMs": "1d" } });
    const key = await flushedSegment(broker, redis, Date.now() - 10 * 86_400_000);
    for await (const _progress of broker.admin.cleanStore({}));
    expect(await redis.pttl(key)).toBeGreaterThan(19 * 86_400_000);

    await redis.config("SET", "maxmemory", "1");
    await vi.waitFor(async () => {
      const [full] = (await broker.admin.status({})).findings;
      expect(full?.remedy).toMatch(/^raise maxmemory, .* monctl store apply-retention$/);
    }, waiting);
    expect((await broker.admin.applyRetention({})).applied).toHaveLength(1);
    // A running query may still read a segment that has left the list, so its key goes a little later.
    await vi.waitFor(async () => expect(await redis.pttl(key)).toBeLessThanOrEqual(3_600_000), waiting);
    await vi.waitFor(
      async () => expect((await queryRange(broker.query, { name: "v", startMs: 0n })).series).toEqual([]),
      waiting,
    );
  });

  it("keeps hosts as long as the rule says that names them first, and takes reports as old as any", async () => {
    await using deployment = await startDeployment("standalone");
    const rules = JSON.stringify([
      { hosts: "db-*", retentionMs: "30d", hostRetentionMs: "90d" },
      { hosts: "*", retentionMs: "1d" },
    ]);
    await using broker = await brokerOn(deployment, `store.retentionRules=${rules}`);
    const at = Date.now() - 20 * 86_400_000;
    const reports = ["db-1", "web-1"].map((hostId) => reportOf(hostId, at, [{ name: "v", value: 1 }]));
    // This report is within the default retention of seven days, but beyond the retention of its host.
    reports.push(reportOf("web-2", Date.now() - 3 * 86_400_000, [{ name: "v", value: 1 }]));
    const { outcome } = await broker.monitor.push({ reports });
    expect(outcome).toMatchObject({
      reportsStored: 1,
      rejections: [{ reportIndex: 1 }, { reportIndex: 2, reason: Reason.TIMESTAMP_TOO_OLD }],
    });
    expect(await timeLeftOf("monitor:manifest:{m}", deployment)).toBeGreaterThan(69 * 86_400_000);
    const { series } = await queryRange(broker.query, {
      name: "v",
      startMs: BigInt(at - 1),
      endMs: BigInt(at),
    });
    expect(series.map(({ hostId }) => hostId)).toEqual(["db-1"]);
    // Restoring the report from a backup does not get around the retention.
    const pieces: Uint8Array[] = [];
    for await (const { chunk } of broker.admin.backup({})) pieces.push(chunk);
    async function* requests() {
      for (const chunk of pieces) yield { chunk };
    }
    expect(await broker.admin.restore(requests())).toMatchObject({
      fragments: 1n,
      fragmentsPastRetention: 0n,
    });
  });
});
