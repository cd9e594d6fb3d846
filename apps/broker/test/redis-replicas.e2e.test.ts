import { Redis } from "ioredis";
import { describe, expect, it, vi } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { metricValue } from "../../../tools/harness/metrics-text.ts";
import { startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { redisSettings } from "../../../tools/harness/redis/settings.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { reportOf } from "./support/reports.ts";

const isFull = process.env.MON_TEST === "full";
const waiting = { timeout: 60_000, interval: 100 };
const lagging = [expect.stringMatching(/read from replicas, and may lag by up to \d s/)];

describe.runIf(isFull).each([
  ["plain", "sentinel", true],
  ["plain", "cluster", false],
] as const)("replicas of the %s layout, %s", (layout, kind, hashTags) => {
  it("serve range queries while they keep up, and never instant ones", { timeout: 300_000 }, async () => {
    await using deployment = await startDeployment(kind, { downAfterMs: 600_000 });
    const settings = [
      ...redisSettings(deployment),
      `store.redis.layout=${layout}`,
      `store.redis.hashTags=${hashTags}`,
      "store.redis.replicaLagMs=5s",
      "store.redis.copies=1",
    ];
    await using broker = await BrokerProcess.start({ args: settings.flatMap((one) => ["--set", one]) });
    const clients = deployment.servers.map(({ port }) => new Redis({ host: "127.0.0.1", port }));
    using _ = { [Symbol.dispose]: () => void clients.map((client) => client.disconnect()) };
    const roles = await Promise.all(clients.map((client) => client.role()));
    const replicas = clients.filter((_, i) => roles[i]![0] === "slave");
    const end = Math.floor(Date.now() / 1_000);
    const push = async (ago: number): Promise<void> => {
      const reports = [reportOf("web-1", (end - ago) * 1_000, [{ name: "v", value: 1 }])];
      expect((await broker.monitor.push({ reports })).outcome).toMatchObject({ reportsStored: 1 });
    };
    const text = async (path: string): Promise<string> => await (await fetch(broker.httpUrl + path)).text();
    const ask = async (path: string): Promise<{ count: string; warnings: unknown }> => {
      const { data, warnings } = JSON.parse(await text(`/api/v1/${path}&query=count_over_time(v[1h])`));
      return { count: (data.result[0]?.value ?? data.result[0]?.values.at(-1))?.[1], warnings };
    };
    const range = `query_range?start=${end - 60}&end=${end}&step=30`;

    await vi.waitFor(() => push(20), waiting);
    await vi.waitFor(
      async () => expect(await ask(range)).toEqual({ count: "1", warnings: lagging }),
      waiting,
    );
    const hitsBefore = metricValue(await text("/metrics"), "mon_query_cache_hits_total");

    // The replicas still serve reads, but apply no writes.
    await Promise.all(replicas.map((replica) => replica.call("CLIENT", "PAUSE", 600_000, "WRITE")));
    await push(10);
    expect(await ask(range)).toEqual({ count: "1", warnings: lagging });
    expect(metricValue(await text("/metrics"), "mon_query_cache_hits_total")).toBe(hitsBefore);
    expect(await ask(`query?time=${end}`)).toEqual({ count: "2", warnings: undefined });
    await vi.waitFor(
      async () => expect(await ask(range)).toEqual({ count: "2", warnings: undefined }),
      waiting,
    );
    await Promise.all(replicas.map((replica) => replica.call("CLIENT", "UNPAUSE")));
  });
});

it.runIf(isFull)(
  "a divided query of the packed layout is current while the replicas lag",
  { timeout: 300_000 },
  async () => {
    await using deployment = await startDeployment("sentinel", { downAfterMs: 600_000 });
    const settings = [
      ...redisSettings(deployment),
      "store.redis.replicaLagMs=9s",
      "query.cacheBytesMax=0",
      "store.redis.copies=1",
    ];
    const ids = ["a", "b"];
    await using cluster = await BrokerCluster.start(
      ids,
      settings.flatMap((one) => ["--set", one]),
    );
    await cluster.settled(ids);
    const { monitor, httpUrl } = cluster.broker("a");
    const replicas = deployment.servers.slice(1).map(({ port }) => new Redis({ host: "127.0.0.1", port }));
    using _ = { [Symbol.dispose]: () => void replicas.map((replica) => replica.disconnect()) };
    const end = Math.floor(Date.now() / 1_000);
    const push = async (ago: number): Promise<void> => {
      const reports = Array.from({ length: 30 }, (_, i) =>
        reportOf(`web-${i}`, (end - ago) * 1_000, [{ name: "v", value: 1 }]),
      );
      expect((await monitor.push({ reports })).outcome).toMatchObject({ reportsStored: 30 });
    };
    const text = async (path: string): Promise<string> => await (await fetch(httpUrl + path)).text();
    const divided = async () =>
      metricValue(await text("/metrics"), "mon_query_divisions_total", { outcome: "divided" }) ?? 0;
    const expectSamples = async (count: number): Promise<void> => {
      const before = await divided();
      const path = `/api/v1/query_range?start=${end}&end=${end}&step=30&query=sum(count_over_time(v[1h]))`;
      const response = JSON.parse(await text(path));
      expect(response).toMatchObject({
        data: { result: [{ values: [[end, `${count}`]] }] },
      });
      expect(response.warnings).toBeUndefined();
      expect(await divided()).toBeGreaterThan(before);
    };

    await vi.waitFor(() => push(20), waiting);
    await vi.waitFor(() => expectSamples(30), waiting);
    await Promise.all(replicas.map((replica) => replica.call("CLIENT", "PAUSE", 600_000, "WRITE")));
    await push(10);
    await expectSamples(60);
    await Promise.all(replicas.map((replica) => replica.call("CLIENT", "UNPAUSE")));
  },
);
