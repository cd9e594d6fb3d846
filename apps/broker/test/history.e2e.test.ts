import { expect, it, onTestFinished, vi } from "vitest";
import { metricValue } from "../../../tools/harness/metrics-text.ts";
import { startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { redisSettings } from "../../../tools/harness/redis/settings.ts";
import { extractRelease, hasCommit, lastRelease } from "../../../tools/harness/release-sources.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { writeBody } from "../../../tools/harness/write-body.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { samplesOf } from "./support/prometheus.ts";

const ids = ["a", "b"];
const nowMs = Math.floor(Date.now() / 60_000) * 60_000;
const timestamps = Array.from({ length: 30 * 60 }, (_, minutes) => nowMs - minutes * 60_000).reverse();
const values = timestamps.map((_, i) => (i % 7) / 4);
const labelsOf = (name: string) => ({ __name__: name, instance: "web-1:9100" });

/** Sends 30 hours up to now to the broker `b`, by remote write and as an import. */
async function load(cluster: BrokerCluster): Promise<void> {
  const samples = timestamps.map((timestampMs, i) => [timestampMs, values[i]!] as const);
  const requests = {
    write: {
      headers: { "content-type": "application/x-protobuf", "content-encoding": "snappy" },
      body: Buffer.from(writeBody([{ labels: labelsOf("written"), samples }])),
    },
    import: { body: JSON.stringify({ metric: labelsOf("imported"), values, timestamps }) },
  };
  for (const [path, request] of Object.entries(requests)) {
    await vi.waitFor(async () => {
      const response = await fetch(`${cluster.broker("b").httpUrl}/api/v1/${path}`, {
        method: "POST",
        ...request,
      });
      expect([response.status, await response.text()]).toEqual([204, ""]);
    }, waiting);
  }
}

/** Kills the broker that received the samples, so that the other one has to have them. */
async function expectAllWithoutReceiver(cluster: BrokerCluster): Promise<void> {
  await cluster.broker("b").kill();
  const expected = timestamps.map((timestampMs, i) => [timestampMs / 1_000, String(values[i])]);
  const read = async () => [
    ...(await samplesOf(cluster.broker("a").httpUrl, '{instance="web-1:9100"}[2d]', nowMs / 1_000)).values(),
  ];
  await expect.poll(read, waiting).toEqual([expected, expected]);
}

it.each(["their own stores", "a shared Redis"])(
  "brokers with %s store and count all samples of a history (P3)",
  async (kind) => {
    const redis = kind === "a shared Redis" ? await startDeployment("standalone") : undefined;
    onTestFinished(() => redis?.stop());
    // The first journal file of a new cluster has a format without columns.
    const settings = redis === undefined ? ["store.level.generationAgeMs=1s"] : redisSettings(redis);
    await using cluster = await BrokerCluster.start(
      ids,
      settings.flatMap((setting) => ["--set", setting]),
    );
    await cluster.settled(ids);
    await load(cluster);
    const metrics = await (await fetch(`${cluster.broker("b").httpUrl}/metrics`)).text();
    expect(metricValue(metrics, "mon_protocol_samples_total", { protocol: "import" })).toBe(
      timestamps.length,
    );
    await expectAllWithoutReceiver(cluster);
  },
  120_000,
);

it("a member of the previous release gets all samples of a history (P3)", async ({ skip }) => {
  skip(process.env.MON_TEST !== "full", "runs in test:full");
  skip(!hasCommit(lastRelease), "the clone lacks this commit: run git fetch --unshallow");
  await using old = await TempDirectory.create();
  await extractRelease(lastRelease, old.path);
  await using cluster = await BrokerCluster.start([]);
  cluster.sources.set("a", old.path);
  for (const nodeId of ids) await cluster.add(nodeId);
  await cluster.settled(ids);
  await load(cluster);
  await expectAllWithoutReceiver(cluster);
});
