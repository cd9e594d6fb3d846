import { setTimeout as delay } from "node:timers/promises";
import { Code } from "@connectrpc/connect";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { metricValue } from "../../../tools/harness/metrics-text.ts";
import {
  type DeploymentKind,
  type RedisDeployment,
  startDeployment,
} from "../../../tools/harness/redis/deployment.ts";
import { Relay } from "../../../tools/harness/redis/relay.ts";
import { redisSettings } from "../../../tools/harness/redis/settings.ts";
import { queryRange, reportOf } from "./support/reports.ts";

const timeout = 300_000;
const waiting = { timeout: 60_000, interval: 100 };
const hosts = Array.from({ length: 40 }, (_, i) => `h${i}`);

const stores =
  process.env.MON_TEST === "full"
    ? (["standalone", "sentinel", "cluster"] as const).flatMap((kind) =>
        ["packed", "plain"].map((layout) => [kind, layout] as const),
      )
    : [["standalone", "packed"] as const];

describe.each(stores)("three brokers that share a Redis, %s, %s layout", (kind: DeploymentKind, layout) => {
  let deployment: RedisDeployment;
  const brokers: BrokerProcess[] = [];
  /** What was acknowledged: `host:instant`, and the value. */
  const acked = new Map<string, number>();
  const refusals: unknown[] = [];

  beforeAll(async () => {
    deployment = await startDeployment(kind);
    const settings = [...redisSettings(deployment), `store.redis.layout=${layout}`].flatMap((setting) => [
      "--set",
      setting,
    ]);
    const start = (nodeId: string, ...args: string[]): Promise<BrokerProcess> =>
      BrokerProcess.start({ args: ["--node-id", nodeId, "--peer-port", "0", ...settings, ...args] });
    brokers.push(await start("a", "--bootstrap"));
    const join = ["--join", `127.0.0.1:${brokers[0]!.peerPort}`];
    brokers.push(...(await Promise.all(["b", "c"].map((nodeId) => start(nodeId, ...join)))));
    await vi.waitFor(async () => {
      for (const broker of brokers) {
        const { ring } = await broker.admin.getRing({});
        expect([ring?.members.length, await broker.isReady()]).toEqual([3, true]);
      }
    }, waiting);
  }, timeout);
  afterAll(async () => {
    await Promise.all(brokers.map((broker) => broker[Symbol.asyncDispose]()));
    await deployment.stop();
  });

  /** Sends one report for each host to a broker. @returns how many were stored */
  const report = async (broker: BrokerProcess, value: number): Promise<number> => {
    const timestampMs = Date.now();
    const reports = hosts.map((hostId) => reportOf(hostId, timestampMs, [{ name: "v", value }]));
    const { outcome } = await broker.monitor.push({ reports });
    refusals.push(...outcome!.refusals.slice(0, 1));
    const refused = new Set(outcome!.refusals.map(({ reportIndex }) => reportIndex));
    for (const [i, hostId] of hosts.entries())
      if (!refused.has(i)) acked.set(`${hostId}:${timestampMs}`, value);
    return outcome!.reportsStored;
  };
  const answered = async (broker: BrokerProcess, startMs: number): Promise<Map<string, number>> => {
    const { series, summary } = await queryRange(broker.query, {
      name: "v",
      startMs: BigInt(startMs),
      endMs: BigInt(Date.now()),
    });
    expect(summary.partial).toBe(false);
    return new Map(
      series.flatMap(({ hostId, points }) =>
        points.map(([at, value]) => [`${hostId}:${at}`, value] as const),
      ),
    );
  };

  it("route reports to their owners, and lose none that was acknowledged when one is killed (P3)", {
    timeout,
  }, async () => {
    const startMs = Date.now();
    const [a, b, c] = brokers as [BrokerProcess, BrokerProcess, BrokerProcess];
    for (let round = 0; round < 10; round++) {
      for (const broker of [a, b, c]) {
        expect(await report(broker, round), JSON.stringify(refusals[0])).toBe(hosts.length);
        // Wait for a new timestamp: of two values with the same host and timestamp, only the greater is kept.
        await delay(2);
      }
    }
    const metrics = await (await fetch(`${a.httpUrl}/metrics`)).text();
    expect(metricValue(metrics, "mon_forwarded_reports_total")).toBeGreaterThan(0);
    expect((await a.admin.getRing({})).ring?.parameters?.shardByHost).toBe(true);

    const killed = c.kill();
    let taken = 0;
    for (let round = 10; round < 40; round++) {
      for (const broker of [a, b]) {
        taken += await report(broker, round);
        await delay(2);
      }
    }
    await killed;
    // Another broker stores the dead one's reports at once.
    expect(refusals).toEqual([]);
    expect(taken).toBe(60 * hosts.length);
    for (const broker of [a, b]) {
      const found = await answered(broker, startMs);
      expect([...acked].filter(([key, value]) => found.get(key) !== value)).toEqual([]);
      expect(found.size).toBe(acked.size);
    }
    const { store } = await a.admin.status({});
    expect(store!.kind).toBe("redis");
    // The brokers may have added their own host health series by now.
    expect(Number(store!.hosts)).toBeGreaterThanOrEqual(hosts.length);
  });

  it("show watchers what any of them stores, whichever is asked", { timeout }, async () => {
    // The third broker is dead.
    for (const broker of brokers.slice(0, 2)) {
      const ended = new AbortController();
      const seen = new Set<string>();
      const watching = (async () => {
        for await (const { reports } of broker.query.watch({ name: "w" }, { signal: ended.signal }))
          for (const { hostId } of reports) seen.add(hostId);
      })().catch(() => {});
      await vi.waitFor(async () => {
        const timestampMs = Date.now();
        const reports = hosts.map((hostId) => reportOf(hostId, timestampMs, [{ name: "w", value: 1 }]));
        await brokers[0]!.monitor.push({ reports });
        expect([...seen].sort()).toEqual([...hosts].sort());
      }, waiting);
      ended.abort();
      await watching;
    }
  });

  it.runIf(kind === "standalone")(
    "agree on metadata while Redis hangs, refuse reports and queries, and go on by themselves (D2)",
    { timeout },
    async () => {
      const [a, b] = brokers as [BrokerProcess, BrokerProcess];
      const [server] = deployment.servers;
      server!.signal("SIGSTOP");
      for (const broker of [a, b])
        await vi.waitFor(
          async () => expect((await fetch(`${broker.httpUrl}/readyz`)).status).toBe(503),
          waiting,
        );
      expect(await report(a, 1)).toBe(0);
      const range = { name: "v", startMs: 0n, endMs: BigInt(Date.now()) };
      await expect(queryRange(b.query, range)).rejects.toMatchObject({ code: Code.Unavailable });
      await a.monitor.register({ hostId: "new", agentName: "test", agentVersion: "1.0.0" });
      expect((await b.admin.listMembers({})).members).toHaveLength(3);
      server!.signal("SIGCONT");
      await vi.waitFor(async () => expect(await report(b, 1)).toBe(hosts.length), waiting);
    },
  );

  it("have it for their cluster: brokers of another are refused, and none of them moves it elsewhere", {
    timeout,
  }, async () => {
    const settings = redisSettings(deployment).flatMap((setting) => ["--set", setting]);
    settings.push("--set", `store.redis.layout=${layout}`);
    const args = ["--node-id", "x", "--peer-port", "0", "--bootstrap", ...settings];
    // If the store takes more than two seconds to open, the broker has started by then, and stays unready instead of exiting.
    const refusal = await BrokerProcess.start({ args }).then(async (started) => {
      await using broker = started;
      const response = await fetch(`${broker.httpUrl}/readyz`);
      return `status ${response.status}: ${await response.text()}`;
    }, String);
    expect(refusal).toMatch(
      /(exit code 73|status 503): .*expected monitor:meta:\{\d+\} to belong to the cluster [-0-9a-f]{36}, got [-0-9a-f]{36}: /s,
    );
    await expect(brokers[0]!.admin.startMigration({ to: "level" })).rejects.toMatchObject({
      code: Code.FailedPrecondition,
      rawMessage: expect.stringContaining("only a standalone broker can move its store"),
    });
  });
});

describe("three brokers that share a Redis, the leader of which is cut off from it", () => {
  let deployment: RedisDeployment;
  let relay: Relay;
  const brokers: BrokerProcess[] = [];

  beforeAll(async () => {
    deployment = await startDeployment("standalone");
    const [server] = deployment.servers;
    relay = await Relay.start(server!.port);
    const start = (nodeId: string, redisPort: number, ...args: string[]): Promise<BrokerProcess> => {
      const settings = [
        "--set",
        "store.kind=redis",
        "--set",
        `store.redis.url=redis://127.0.0.1:${redisPort}`,
      ];
      return BrokerProcess.start({ args: ["--node-id", nodeId, "--peer-port", "0", ...settings, ...args] });
    };
    brokers.push(await start("a", relay.port, "--bootstrap"));
    const join = ["--join", `127.0.0.1:${brokers[0]!.peerPort}`];
    brokers.push(...(await Promise.all(["b", "c"].map((nodeId) => start(nodeId, server!.port, ...join)))));
    await vi.waitFor(async () => {
      const { ring } = await brokers[0]!.admin.getRing({});
      expect(ring?.members).toHaveLength(3);
    }, waiting);
    relay.cut();
  }, timeout);
  afterAll(async () => {
    await Promise.all(brokers.map((broker) => broker[Symbol.asyncDispose]()));
    await relay[Symbol.asyncDispose]();
    await deployment.stop();
  });

  it("store all reports that any of them takes in (D2)", { timeout }, async () => {
    // Until the other brokers learn of it, some reports are refused and must be retried.
    for (const broker of brokers)
      await vi.waitFor(async () => {
        const reports = hosts.map((hostId) => reportOf(hostId, Date.now(), [{ name: "v", value: 1 }]));
        const { outcome } = await broker.monitor.push({ reports });
        expect(outcome).toMatchObject({ reportsStored: hosts.length, refusals: [] });
      }, waiting);
    expect((await fetch(`${brokers[0]!.httpUrl}/readyz`)).status).toBe(503);
  });
});
