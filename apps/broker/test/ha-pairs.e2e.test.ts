import { describe, expect, it } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { encodeWrite2, snappyLiteral } from "../../../tools/harness/encode-write.ts";
import { histogramOf } from "../../../tools/harness/histograms.ts";
import { startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { redisSettings } from "../../../tools/harness/redis/settings.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { electedAt } from "./support/elected.ts";
import { monctl } from "./support/monctl.ts";
import { ask } from "./support/prometheus.ts";

const isFull = process.env.MON_TEST === "full";
const target = { cluster: "eu", instance: "web-1:80" };
const flagsOf = (...settings: string[]): string[] => settings.flatMap((setting) => ["--set", setting]);
const slowly = { ...waiting, interval: 250 };

/** Writes a float and a histogram whose values are the replica's number. @returns the status and the written counts */
async function write(
  { httpUrl }: BrokerProcess,
  replica: number,
  timestampMs = Date.now(),
  own = {},
): Promise<string> {
  const labels = { ...target, ...own, replica: `${replica}` };
  const histograms = [{ timestampMs, histogram: histogramOf({ 1: replica }) }];
  const request = encodeWrite2([
    { labels: { __name__: "up", ...labels }, samples: [[timestampMs, replica]] },
    { labels: { __name__: "latency", ...labels }, samples: [], histograms },
  ]);
  const { status, headers } = await fetch(`${httpUrl}/api/v1/write`, {
    method: "POST",
    body: new Uint8Array(snappyLiteral(request)),
    headers: {
      "content-encoding": "snappy",
      "content-type": "application/x-protobuf;proto=io.prometheus.write.v2.Request",
    },
  });
  return [
    status,
    ...["samples", "histograms"].map((kind) => headers.get(`x-prometheus-remote-write-${kind}-written`)),
  ].join(" ");
}

/** Returns the replica of each float that is stored without the replica label. */
async function stored({ httpUrl }: BrokerProcess): Promise<string> {
  const { data } = await ask(httpUrl, 'up{cluster="eu",replica="",region=""}[1h]', Date.now() / 1_000);
  return data.result.flatMap(({ values }) => values.map(([, value]) => value)).join("");
}

/** Writes as a replica until it is elected. Every write must be acknowledged. */
async function takeOver(broker: BrokerProcess, replica: number): Promise<void> {
  const responses = new Set<string>();
  await expect
    .poll(async () => {
      responses.add(await write(broker, replica));
      return await electedAt(broker);
    }, slowly)
    .toEqual([`${replica}`]);
  expect([...responses]).toEqual(["204 1 1"]);
}

describe.runIf(isFull)("an HA pair (P16)", { timeout: 300_000 }, () => {
  it("keeps its election over a restart of a standalone broker, and fails over", async () => {
    await using first = await BrokerProcess.start({
      args: flagsOf("ha.replicaLabel=replica", "ha.failoverTimeoutMs=10m"),
    });
    expect([await write(first, 1), await write(first, 2)]).toEqual(["204 1 1", "204 1 1"]);
    await first.stop();
    await using broker = await first.restart();
    const missedMs = Date.now();
    await write(broker, 2);
    expect(await stored(broker)).toBe("1");
    expect(await (await fetch(`${broker.httpUrl}/metrics`)).text()).toMatch(
      /^mon_ha_discarded_samples_total 2$.*^mon_ha_elected_\w+\{[^\n]*elected="1"/ms,
    );

    await monctl(broker, "config", "set", "ha.failoverTimeoutMs=5s");
    await takeOver(broker, 2);
    const coveredMs = Date.now();
    await write(broker, 2, coveredMs + 1);
    for (const backlogMs of [missedMs, coveredMs]) await write(broker, 1, backlogMs);
    expect(await stored(broker)).toBe("1122");
    const { data } = await ask(
      broker.httpUrl,
      "histogram_count(sum_over_time(latency[1h]))",
      Date.now() / 1_000,
    );
    expect(data.result).toEqual([{ metric: target, value: [expect.any(Number), "6"] }]);

    const lines = ["1", "db-2"].map((replica) =>
      JSON.stringify({
        metric: { __name__: "up", ...target, replica },
        values: [7],
        timestamps: [coveredMs + 2],
      }),
    );
    await fetch(`${broker.httpUrl}/api/v1/import`, { method: "POST", body: lines.join("\n") });
    expect([await stored(broker), await electedAt(broker)]).toEqual(["11227", ["2"]]);
    expect((await ask(broker.httpUrl, 'up{replica="db-2"}', Date.now() / 1_000)).data.result).toHaveLength(1);
  });

  it("is noticed and elected across brokers that share Redis, and fails over without a majority (D1)", async () => {
    await using redis = await startDeployment("standalone");
    await using cluster = await BrokerCluster.start(["a", "b", "c"], flagsOf(...redisSettings(redis)));
    await cluster.settled(["a", "b", "c"]);
    const [a, b, c] = [cluster.broker("a"), cluster.broker("b"), cluster.broker("c")];
    await Promise.all([write(a, 1), write(b, 2)]);
    const status = () => monctl(c, "status");
    await expect.poll(status, slowly).toContain("ha.replicaLabel=replica");
    await monctl(c, "config", "set", "ha.replicaLabel=replica", "ha.failoverTimeoutMs=8s");
    await expect.poll(status, slowly).not.toContain("HA pair");

    await write(a, 1);
    await expect.poll(() => electedAt(b), waiting).toEqual(["1"]);
    await write(b, 2);
    expect(await stored(c)).toBe("1");
    await write(b, 2, Date.now(), { region: "us" });
    expect((await ask(c.httpUrl, 'up{region="us"}', Date.now() / 1_000 + 1)).data.result).toHaveLength(1);

    await Promise.all([a.kill(), c.kill()]);
    await takeOver(b, 2);
    expect([await write(b, 1), await stored(b)]).toEqual(["204 1 1", "12"]);
    const restarted = await cluster.restart("a");
    await expect.poll(() => electedAt(restarted), waiting).toEqual(["2"]);
  });
});
