import { createClient } from "@connectrpc/connect";
import { createAsyncIterable } from "@connectrpc/connect/protocol";
import { Reason, UsageService } from "@mon/proto";
import { describe, expect, it, vi } from "vitest";
import { BrokerProcess, runBroker } from "../../../tools/harness/broker-process.ts";
import { collect } from "../../../tools/harness/collect.ts";
import { startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { redisSettings } from "../../../tools/harness/redis/settings.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";

const isFull = process.env.MON_TEST === "full";
const dayMs = 86_400_000;
const nowMs = Date.now();
const keepUp = "{ match: up, retentionMs: 400d }";
const dropTests = `{ match: '{env="test"}', retentionMs: 2d }`;

function push(broker: BrokerProcess, ...agesDays: number[]) {
  const samples = Object.entries({ up: "test", load: "prod", debug: "test" }).map(([name, env]) => ({
    name,
    value: 1,
    labels: [{ name: "env", value: env }],
  }));
  const reports = agesDays.map((days) => ({
    hostId: "web-1",
    timestampMs: BigInt(nowMs - days * dayMs),
    samples,
  }));
  return broker.monitor.push({ reports });
}

async function setRules({ admin }: BrokerProcess, ...rules: string[]) {
  return (await admin.changeConfig({ set: { "store.retentionRules": `[${rules}]` } })).outcome!;
}

/** Counts the days with samples of each metric by a range query, which the result cache may answer. */
async function daysOf({ httpUrl }: BrokerProcess): Promise<Record<string, number>> {
  const end = Math.ceil(nowMs / dayMs) * 86_400;
  const query = encodeURIComponent('last_over_time({env!=""}[1d])');
  const response = await fetch(
    `${httpUrl}/api/v1/query_range?query=${query}&start=${end - 365 * 86_400}&end=${end}&step=1d`,
  );
  const { data } = (await response.json()) as {
    data: { result: { metric: Record<string, string>; values: unknown[] }[] };
  };
  return Object.fromEntries(data.result.map(({ metric, values }) => [metric.__name__, values.length]));
}

describe.runIf(isFull)("retention by selector", { timeout: 180_000 }, () => {
  it.each(["level", "redis"])(
    "applies to writes, queries, restores and new members with %s",
    async (kind) => {
      await using redis = kind === "redis" ? await startDeployment("standalone") : undefined;
      const settings = ["alerts.starterRules=false", ...(redis ? redisSettings(redis) : [])];
      await using cluster = await BrokerCluster.start(
        ["a"],
        settings.flatMap((one) => ["--set", one]),
      );
      const a = cluster.broker("a");
      expect(await vi.waitFor(() => setRules(a, keepUp), waiting)).toMatchObject({ pendingRetentions: [] });
      await expect(setRules(a, "{ match: 'sum(up)', retentionMs: 1d }")).rejects.toThrow(
        "store.retentionRules[0].match",
      );

      const pushed = await push(a, 300, 5, 0);
      expect(pushed.outcome!.rejections).toMatchObject([
        { reportIndex: 0, sampleIndex: 2, name: "debug", reason: Reason.TIMESTAMP_TOO_OLD },
        { reportIndex: 0, sampleIndex: 1, name: "load", reason: Reason.TIMESTAMP_TOO_OLD },
      ]);
      const samples = [{ name: "debug", value: 1, labels: [{ name: "env", value: "test" }] }];
      await a.monitor.push({
        reports: [{ hostId: "web-1", timestampMs: BigInt(nowMs - 4 * dayMs), samples }],
      });
      const backup = await collect(a.admin.backup({}));

      const { pendingRetentions } = await setRules(a, keepUp, dropTests);
      expect(pendingRetentions).toMatchObject([
        {
          summary: expect.stringContaining('{env="test"} from 7d to 2d'),
          consequence: expect.stringMatching(/^about .*B .* in 1 series/),
          series: 1n,
        },
      ]);
      expect(await daysOf(a)).toEqual({ up: 3, load: 2, debug: 3 });
      await vi.waitFor(() => a.admin.applyRetention({}), waiting);
      const kept = { up: 3, load: 2, debug: 1 };
      await expect.poll(() => daysOf(a), waiting).toEqual(kept);
      const restored = await a.admin.restore(createAsyncIterable(backup.map(({ chunk }) => ({ chunk }))));
      expect(restored.fragmentsPastRetention).toBe(1n);
      expect(await daysOf(a)).toEqual(kept);

      const b = await cluster.add("b");
      await cluster.settled(["a", "b"]);
      await expect.poll(() => daysOf(b), waiting).toEqual(kept);
      const usage = await createClient(UsageService, b.transport).getUsage({ selector: '{env!=""}' });
      expect(usage.retention).toMatchObject(
        [400, 2, 7].map((days) => ({
          retentionMs: days * dayMs,
          series: 1,
          forecastBytes: expect.toSatisfy((bytes) => bytes > 0),
        })),
      );
      await a.kill();
      await expect.poll(() => daysOf(b), waiting).toEqual(kept);
    },
  );

  it("imports only the history that the rules keep", async () => {
    await using broker = await BrokerProcess.start({ args: ["--set", `store.retentionRules=[${keepUp}]`] });
    const startMs = (Math.floor(nowMs / dayMs) - 100) * dayMs + 1;
    const timestamps = Array.from({ length: 1_000 }, (_, step) => startMs + step * 15_000);
    const lines = ["up", "load"].map((name) =>
      JSON.stringify({
        metric: { __name__: name, instance: "web-1", env: "prod" },
        timestamps,
        values: timestamps,
      }),
    );
    const response = await fetch(`${broker.httpUrl}/api/v1/import`, {
      method: "POST",
      body: lines.join("\n"),
    });
    expect(await response.text()).toMatch(
      /1,?000 samples were rejected for being older.* in store.retentionRules/,
    );
    expect(await daysOf(broker)).toEqual({ up: 1 });
  });

  it("does not start with an invalid selector", async () => {
    const { stderr } = await runBroker([
      "--set",
      `store.retentionRules=[{ match: '{a=~"("}', retentionMs: 1d }]`,
    ]);
    expect(stderr).toContain("store.retentionRules[0].match: expected a PromQL selector");
  });
});
