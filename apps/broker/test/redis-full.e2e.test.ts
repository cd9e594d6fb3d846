import { FindingSeverity } from "@mon/proto";
import { Redis } from "ioredis";
import { describe, expect, it, vi } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { redisSettings } from "../../../tools/harness/redis/settings.ts";
import { reportOf } from "./support/reports.ts";

const waiting = { timeout: 60_000, interval: 100 };

describe.concurrent.each(["packed", "plain"])("a Redis that fills up, %s layout", (layout) => {
  it("is announced, and leaves the broker ready to read until it is gone", { timeout: 300_000 }, async () => {
    await using deployment = await startDeployment("standalone");
    const server = deployment.servers[0]!;
    const redis = new Redis({ host: "127.0.0.1", port: server.port });
    using _ = { [Symbol.dispose]: () => redis.disconnect() };
    const limit = (bytes: number) => redis.config("SET", "maxmemory", Math.round(bytes));
    await limit(64 * 2 ** 20);
    const settings = [
      ...redisSettings(deployment),
      `store.redis.layout=${layout}`,
      "store.retentionMs=400d",
      "alerts.starterRules=false",
    ];
    await using broker = await BrokerProcess.start({ args: settings.flatMap((one) => ["--set", one]) });
    const statuses = () =>
      Promise.all(
        ["/readyz", "/readyz/read"].map(async (path) => (await fetch(broker.httpUrl + path)).status),
      );
    const filling = async () =>
      (await broker.admin.status({})).findings.find(({ kind }) => kind === "store_filling");
    await vi.waitFor(async () => expect(await statuses()).toEqual([200, 200]), waiting);

    const samples = Array.from({ length: 200 }, (_, i) => ({ name: `v${i}`, value: i }));
    const reports = Array.from({ length: 10 }, (_, i) => reportOf("web-1", Date.now() - 15_000 * i, samples));
    await broker.monitor.push({ reports });
    await vi.waitFor(async () => {
      expect(await filling()).toMatchObject({
        severity: FindingSeverity.NOTICE,
        summary: expect.stringMatching(/of 64 MiB, and is forecast to reach it on \d{4}-\d\d-\d\d/),
      });
    }, waiting);

    const usedBytes = Number(/used_memory:(\d+)/.exec(await redis.info("memory"))![1]);
    for (let bytes = usedBytes; bytes < 59 * 2 ** 20; bytes += 2 ** 20)
      await redis.setrange(`ballast:${bytes}`, 2 ** 20 - 100, "x");
    await vi.waitFor(async () => expect((await filling())?.severity).toBe(FindingSeverity.WARNING), waiting);
    expect((await broker.admin.status({})).problems).toEqual([]);

    await limit(1);
    await vi.waitFor(async () => expect(await statuses()).toEqual([503, 200]), waiting);
    redis.disconnect();
    await server.kill();
    await vi.waitFor(async () => expect(await statuses()).toEqual([503, 503]), waiting);
  });
});
