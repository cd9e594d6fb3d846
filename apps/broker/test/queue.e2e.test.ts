import { Durability } from "@mon/proto";
import { Redis } from "ioredis";
import { describe, expect, it, vi } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { metricValue } from "../../../tools/harness/metrics-text.ts";
import { type RedisDeployment, startDeployment } from "../../../tools/harness/redis/deployment.ts";
import type { RedisServer } from "../../../tools/harness/redis/redis-server.ts";
import { redisSettings } from "../../../tools/harness/redis/settings.ts";
import { Ledger } from "./support/ledger.ts";
import { readLedger, reportOf } from "./support/reports.ts";

const timeout = 300_000;
const waiting = { timeout: 60_000, interval: 50 };

function brokerOn(deployment: RedisDeployment): Promise<BrokerProcess> {
  return BrokerProcess.start({
    args: redisSettings(deployment).flatMap((setting) => ["--set", setting]),
  });
}

async function metricsOf(broker: BrokerProcess): Promise<string> {
  return await (await fetch(`${broker.httpUrl}/metrics`)).text();
}

/** Pushes reports with the durability `QUEUED`, and records the acknowledged ones in the ledger. */
async function queue(
  broker: BrokerProcess,
  ledger: Ledger,
  fromMs: number,
  count: number,
  hosts: readonly string[] = ["web-1"],
): Promise<Durability> {
  const instants = Array.from({ length: count }, (_, i) => ({
    hostId: hosts[i % hosts.length]!,
    timestampMs: fromMs + i,
  }));
  for (const { hostId, timestampMs } of instants) ledger.send(hostId, timestampMs);
  const { outcome } = await broker.monitor.push({
    durability: Durability.QUEUED,
    reports: instants.map(({ hostId, timestampMs }) =>
      reportOf(hostId, timestampMs, [{ name: "ledger_value", value: Ledger.value(hostId, timestampMs) }]),
    ),
  });
  const refused = new Set(outcome!.refusals.map(({ reportIndex }) => reportIndex));
  for (const [i, { hostId, timestampMs }] of instants.entries())
    if (!refused.has(i)) ledger.ack(hostId, timestampMs);
  return outcome!.durability;
}

/** Returns the replica of a primary. */
async function replicaOf({ servers }: RedisDeployment, primary: RedisServer): Promise<RedisServer> {
  for (const server of servers) {
    const redis = new Redis({ port: server.port });
    const replication = await redis.info("replication");
    redis.disconnect();
    if (replication.includes(`master_port:${primary.port}\r`)) return server;
  }
  throw new Error(`expected a replica of the server on port ${primary.port}`);
}

const isFull = process.env.MON_TEST === "full";
const whole = { lost: 0, wrong: 0, duplicates: 0, phantoms: 0 };

describe.concurrent("reports that may be queued", { timeout }, () => {
  it("are acknowledged as queued and stored soon, and a stronger request is not answered by that", async () => {
    await using deployment = await startDeployment("standalone");
    await using broker = await brokerOn(deployment);
    const ledger = new Ledger();
    const startMs = Date.now() - 60_000;
    expect(await queue(broker, ledger, startMs, 500)).toBe(Durability.QUEUED);
    const { outcome } = await broker.monitor.push({
      reports: [
        reportOf("web-1", startMs, [{ name: "ledger_value", value: Ledger.value("web-1", startMs) }]),
      ],
    });
    expect(outcome).toMatchObject({ durability: Durability.PROCESS, copies: 1 });
    await vi.waitFor(async () => {
      expect(ledger.check(await readLedger(broker.query, startMs))).toEqual(whole);
    }, waiting);
    await vi.waitFor(async () => {
      const metrics = await metricsOf(broker);
      expect(metricValue(metrics, "mon_queue_items")).toBe(0);
      expect(metricValue(metrics, "mon_queue_bytes")).toBe(0);
    }, waiting);
    const metrics = await metricsOf(broker);
    expect(metricValue(metrics, "mon_queue_reports_total")).toBe(500);
    expect(metricValue(metrics, "mon_queue_reports_stored_total")).toBe(500);
    expect(metricValue(metrics, "mon_queue_age_seconds")).toBe(0);
    expect(await broker.stop()).toMatchObject({ code: 0 });
  });

  it.runIf(isFull)("are all stored, once, though brokers are killed while they drain", async () => {
    await using deployment = await startDeployment("standalone");
    const ledger = new Ledger();
    const startMs = Date.now() - 600_000;
    for (let round = 0; round < 3; round++) {
      await using broker = await brokerOn(deployment);
      for (let batch = 0; batch < 20; batch++)
        await queue(broker, ledger, startMs + round * 100_000 + batch * 200, 200);
      await broker.kill();
    }
    expect(ledger.acked).toBeGreaterThan(1_000);
    // Items that a dead broker had claimed are taken over after it has been silent for half a minute.
    await using last = await brokerOn(deployment);
    await vi.waitFor(async () => {
      expect(metricValue(await metricsOf(last), "mon_queue_bytes")).toBe(0);
    }, waiting);
    expect(ledger.check(await readLedger(last.query, startMs))).toEqual(whole);
  });

  it.runIf(isFull)(
    "are stored while a shard is gone, except those in its partitions, which are when it is back (D2)",
    async () => {
      await using deployment = await startDeployment("cluster", {
        directives: { "cluster-require-full-coverage": "no", appendonly: "yes" },
        downAfterMs: 1_000,
      });
      await using broker = await brokerOn(deployment);
      const ledger = new Ledger();
      const startMs = Date.now() - 600_000;
      const hosts = Array.from({ length: 30 }, (_, i) => `h${i}`);
      const dead = deployment.servers[0]!;
      await queue(broker, ledger, startMs, 300, hosts);
      await (await replicaOf(deployment, dead)).kill();
      await dead.kill();
      // Items are spread over the remaining partitions in turn.
      for (let i = 0; i < 32; i++) await queue(broker, ledger, startMs + ledger.sent, hosts.length, hosts);
      await vi.waitFor(async () => {
        expect(metricValue(await metricsOf(broker), "mon_queue_items")).toBe(0);
      }, waiting);
      const laterMs = startMs + 500_000;
      await queue(broker, ledger, laterMs, hosts.length, hosts);
      await vi.waitFor(async () => {
        const { hosts: latest } = await broker.query.queryLatest({ hosts });
        const late = latest.filter(({ lastSeenMs }) => Number(lastSeenMs) >= laterMs);
        expect(late).toHaveLength(hosts.length);
      }, waiting);
      expect(metricValue(await metricsOf(broker), "mon_queue_partitions_unreachable")).toBeGreaterThan(0);

      await dead.start();
      await vi.waitFor(async () => {
        expect(ledger.check(await readLedger(broker.query, startMs))).toEqual(whole);
      }, waiting);
    },
  );

  it("are stored at once, though a broker whose clock is wrong shares the queue (R11)", async () => {
    await using deployment = await startDeployment("standalone");
    const args = redisSettings(deployment).flatMap((setting) => ["--set", setting]);
    await using broker = await BrokerProcess.start({ args });
    const preload = [import.meta.resolve("./support/clock-ahead.ts")];
    await using wrong = await BrokerProcess.start({ args, preload });
    const ledger = new Ledger();
    const startMs = Date.now() - 1_000;
    for (let i = 0; i < 100; i++) expect(await queue(broker, ledger, startMs + i, 1)).toBe(Durability.QUEUED);
    await vi.waitFor(
      async () => expect(metricValue(await metricsOf(broker), "mon_queue_reports_stored_total")).toBe(100),
      waiting,
    );
    expect(metricValue(await metricsOf(wrong), "mon_queue_reports_postponed_total")).toBe(0);
  });

  it("are stored like all others where there is no queue", async () => {
    await using broker = await BrokerProcess.start();
    const ledger = new Ledger();
    const startMs = Date.now() - 1_000;
    expect(await queue(broker, ledger, startMs, 10)).toBe(Durability.FSYNC);
    expect(ledger.check(await readLedger(broker.query, startMs))).toEqual(whole);
  });
});
