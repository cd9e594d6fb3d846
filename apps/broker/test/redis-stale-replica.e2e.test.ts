import { expect, it, vi } from "vitest";
import type { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { startDeployment } from "../../../tools/harness/redis/deployment.ts";
import type { RedisServer } from "../../../tools/harness/redis/redis-server.ts";
import { redisSettings } from "../../../tools/harness/redis/settings.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { writeBody } from "../../../tools/harness/write-body.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { ask } from "./support/prometheus.ts";

const isFull = process.env.MON_TEST === "full";
const ids = ["a", "b", "c"];
const hosts = Array.from({ length: 90 }, (_, i) => `web-${i}`);

it.runIf(isFull)(
  "after a stale replica is promoted, each running broker stores its own writes again (P3)",
  async () => {
    await using redis = await startDeployment("sentinel");
    await using cluster = await BrokerCluster.start(
      ids,
      redisSettings(redis).flatMap((setting) => ["--set", setting]),
    );
    await cluster.settled(ids);
    const brokers = ids.map((id) => cluster.broker(id));
    const startMs = Date.now() - 60_000;
    let scrapes = 0;
    const scrape = async ({ httpUrl }: BrokerProcess): Promise<void> => {
      const samples = [[startMs + scrapes++, 1] as const];
      const body = writeBody(hosts.map((instance) => ({ labels: { __name__: "load", instance }, samples })));
      await vi.waitFor(async () => {
        const response = await fetch(`${httpUrl}/api/v1/write`, {
          method: "POST",
          body: body as Buffer<ArrayBuffer>,
        });
        expect([response.status, await response.text()]).toEqual([204, ""]);
      }, waiting);
    };
    for (const broker of brokers) await scrape(broker);

    const [primary, other, stale] = redis.servers as [RedisServer, RedisServer, RedisServer];
    await stale.stop();
    for (let round = 0; round < 5; round++) for (const broker of brokers) await scrape(broker);
    await Promise.all([primary.kill(), other.kill()]);
    await stale.start();
    for (const broker of brokers) await scrape(broker);

    for (const { httpUrl } of brokers)
      await vi.waitFor(async () => {
        const { data } = await ask(httpUrl, "sum(count_over_time(load[1h]))", Date.now() / 1_000);
        expect(data.result).toMatchObject([{ value: [expect.anything(), `${scrapes * hosts.length}`] }]);
      }, waiting);
  },
);
