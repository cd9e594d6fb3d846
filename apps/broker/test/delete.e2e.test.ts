import { Durability } from "@mon/proto";
import { expect, it, vi } from "vitest";
import type { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { redisSettings } from "../../../tools/harness/redis/settings.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { queryRange, reportOf } from "./support/reports.ts";

const hourMs = 3_600_000;
const startMs = Math.floor(Date.now() / hourMs) * hourMs - 5 * hourMs;
const hosts = Array.from({ length: 8 }, (_, i) => `web-${i}`);
const hours = [0, 1, 2, 3];

/** Writes `load` and `debug` of every host. Repeated calls send identical reports. */
async function push(broker: BrokerProcess, some: readonly number[]): Promise<void> {
  const reports = hosts.flatMap((hostId) =>
    some.map((hour) =>
      reportOf(
        hostId,
        startMs + hour * hourMs,
        ["load", "debug"].map((name) => ({ name, value: hour })),
      ),
    ),
  );
  await vi.waitFor(
    async () => expect((await broker.monitor.push({ reports })).outcome?.refusals).toEqual([]),
    waiting,
  );
}

async function get(broker: BrokerProcess, path: string): Promise<unknown> {
  const response = await fetch(`${broker.httpUrl}/api/v1/${path}`);
  return ((await response.json()) as { data: unknown }).data;
}

/** Checks at which hours every host has a metric, by gRPC and by a range query whose results are cached. */
async function expectHours(broker: BrokerProcess, name: string, expected: readonly number[]): Promise<void> {
  const { series } = await queryRange(broker.query, { name, startMs: BigInt(startMs) });
  expect(series.map(({ points }) => points.map(([, value]) => value))).toEqual(
    expected.length === 0 ? [] : hosts.map(() => expected),
  );
  const range = `start=${startMs / 1_000}&end=${(startMs + 4 * hourMs) / 1_000}&step=3600`;
  const values = expected.map((hour) => [(startMs + hour * hourMs) / 1_000, `${hosts.length}`]);
  expect(await get(broker, `query_range?query=count(${name})&${range}`)).toMatchObject({
    result: expected.length === 0 ? [] : [{ values }],
  });
}

async function deleteSeries(broker: BrokerProcess, parameters: Record<string, string>): Promise<void> {
  await vi.waitFor(async () => {
    const body = new URLSearchParams(parameters);
    const url = `${broker.httpUrl}/api/v1/admin/tsdb/delete_series`;
    const response = await fetch(url, { method: "POST", body });
    expect([response.status, await response.text()]).toEqual([204, ""]);
  }, waiting);
}

const middle = { start: `${(startMs + hourMs) / 1_000}`, end: `${(startMs + 2 * hourMs) / 1_000}` };

it("a delete reaches the leader that was down, and keeps what is written afterwards (P9)", async () => {
  await using cluster = await BrokerCluster.start(["a", "b", "c"], ["--set", "cluster.copies=3"]);
  await cluster.settled(["a", "b", "c"]);
  await vi.waitFor(async () => {
    expect((await cluster.broker("a").admin.getRaftStatus({})).voters).toHaveLength(3);
  }, waiting);
  await push(cluster.broker("a"), hours);
  for (const broker of cluster.brokers.values()) await expectHours(broker, "load", hours);
  await cluster.broker("a").kill();

  await deleteSeries(cluster.broker("b"), { "match[]": "debug" });
  await deleteSeries(cluster.broker("c"), { "match[]": "load", ...middle });
  for (const nodeId of ["b", "c"]) {
    await expectHours(cluster.broker(nodeId), "load", [0, 3]);
    await expectHours(cluster.broker(nodeId), "debug", []);
    expect(await get(cluster.broker(nodeId), "series?match[]=debug")).toEqual([]);
  }
  await push(cluster.broker("b"), [1]);

  // Even the first response of the restarted broker has no deleted samples.
  const returned = await cluster.restart("a");
  const { series } = await vi.waitFor(
    () => queryRange(returned.query, { name: "debug", startMs: BigInt(startMs) }),
    waiting,
  );
  expect(series.flatMap(({ points }) => points.filter(([, hour]) => hour !== 1))).toEqual([]);
  await cluster.settled(["a", "b", "c"]);
  await cluster.broker("b").kill();
  await cluster.restart("b");
  await cluster.settled(["a", "b", "c"]);
  for (const broker of cluster.brokers.values()) {
    await expectHours(broker, "load", [0, 1, 3]);
    await expectHours(broker, "debug", [1]);
  }
  const lines = cluster.broker("c").stdout.match(/^\{.*"audit":"action".*\}$/gm) ?? [];
  expect(lines.map((line) => JSON.parse(line))).toContainEqual(
    expect.objectContaining({ request: expect.objectContaining({ selectors: ["load"] }) }),
  );
});

it.each(process.env.MON_TEST === "full" ? ["packed", "plain"] : ["packed"])(
  "a delete from a shared Redis clears the caches of every broker, %s layout (P9)",
  async (layout) => {
    await using stack = new AsyncDisposableStack();
    const deployment = stack.adopt(await startDeployment("standalone"), (started) => started.stop());
    const settings = [...redisSettings(deployment), `store.redis.layout=${layout}`];
    const args = settings.flatMap((setting) => ["--set", setting]);
    const cluster = stack.use(await BrokerCluster.start(["a", "b"], args));
    await cluster.settled(["a", "b"]);
    const [a, b] = [cluster.broker("a"), cluster.broker("b")];
    await push(a, hours);
    for (const broker of [a, b]) await expectHours(broker, "load", hours);

    // Reports that are still queued count as written before the delete.
    const reports = hosts.map((hostId) => reportOf(hostId, startMs + 1, [{ name: "debug", value: 9 }]));
    const { outcome } = await a.monitor.push({ reports, durability: Durability.QUEUED });
    expect(outcome?.refusals).toEqual([]);
    await deleteSeries(a, { "match[]": "debug" });
    await deleteSeries(b, { "match[]": "load", ...middle });
    for (const broker of [a, b]) {
      await expectHours(broker, "load", [0, 3]);
      expect(await get(broker, "label/__name__/values")).not.toContain("debug");
    }
    await push(a, [1]);
    for (const broker of [a, b]) {
      await expectHours(broker, "load", [0, 1, 3]);
      await expectHours(broker, "debug", [1]);
      expect(await get(broker, "label/__name__/values")).toContain("debug");
    }
  },
);
