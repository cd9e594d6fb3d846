import { expect, it, vi } from "vitest";
import { type BrokerProcess, runBroker } from "../../../tools/harness/broker-process.ts";
import { metricValue } from "../../../tools/harness/metrics-text.ts";
import { startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { redisSettings } from "../../../tools/harness/redis/settings.ts";
import { extractRelease, hasCommit, lastRelease } from "../../../tools/harness/release-sources.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { writeBody } from "../../../tools/harness/write-body.ts";
import { version } from "../src/version.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { queryRange, reportOf } from "./support/reports.ts";

const isFull = process.env.MON_TEST === "full";
const ids = ["a", "b", "c"];
const hosts = Array.from({ length: 10 }, (_, i) => `web-${i}`);
const scrapedHosts = Array.from({ length: 10 }, (_, i) => `node-${i}`);
const hourMs = 3_600_000;
const startMs = Date.now() - 6 * hourMs;
/** A broker checks once a minute whether it may upgrade its directory. */
const timeout = 1_200_000;
const waitingLong = { timeout: 300_000, interval: 1_000 };

/** Writes reports through all brokers in turn, and remembers those that were acknowledged. */
class Writer implements AsyncDisposable {
  readonly acknowledged: string[] = [];
  readonly #cluster: BrokerCluster;
  #attempts = 0;
  #scrapes = 0;
  #isStopped = false;
  #running: Promise<void> | undefined;

  constructor(cluster: BrokerCluster) {
    this.#cluster = cluster;
  }

  async write(timestampsMs: readonly number[]): Promise<void> {
    const points = hosts.flatMap((hostId) => timestampsMs.map((atMs) => ({ hostId, atMs })));
    const reports = points.map(({ hostId, atMs }) => reportOf(hostId, atMs, [{ name: "load", value: atMs }]));
    await vi.waitFor(async () => {
      const brokers = [...this.#cluster.brokers.values()];
      const { monitor } = brokers[this.#attempts++ % brokers.length]!;
      expect((await monitor.push({ reports })).outcome).toMatchObject({ refusals: [], rejections: [] });
    }, waiting);
    for (const { hostId, atMs } of points) this.acknowledged.push(`${hostId} ${atMs} ${atMs}`);
  }

  /** Sends a scrape by remote write. Its series repeat, so that brokers copy them as slots where they can. */
  async scrape(atMs: number): Promise<void> {
    const series = scrapedHosts.map((instance) => ({
      labels: { __name__: "load", instance },
      samples: [[atMs, atMs] as const],
    }));
    await vi.waitFor(async () => {
      const brokers = [...this.#cluster.brokers.values()];
      const response = await fetch(`${brokers[this.#scrapes++ % brokers.length]!.httpUrl}/api/v1/write`, {
        method: "POST",
        headers: { "content-type": "application/x-protobuf", "content-encoding": "snappy" },
        body: writeBody(series) as Buffer<ArrayBuffer>,
      });
      expect([response.status, await response.text()]).toEqual([204, ""]);
    }, waiting);
    for (const hostId of scrapedHosts) this.acknowledged.push(`${hostId} ${atMs} ${atMs}`);
  }

  /** Writes current and late reports, and scrapes, until it is disposed. */
  start(): void {
    this.#running = (async () => {
      while (!this.#isStopped) {
        const nowMs = Date.now();
        await this.write([nowMs, nowMs - 3 * hourMs]);
        await this.scrape(nowMs);
        await vi.waitUntil(() => Date.now() > nowMs + 500, waiting);
      }
    })();
    // Disposing reports the failure.
    this.#running.catch(() => {});
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }
}

function stepsOf(cluster: BrokerCluster, writer: Writer) {
  /** Once a broker's answer is not partial, it has to have everything that was acknowledged before. */
  async function expectAll(): Promise<void> {
    await cluster.settled(ids);
    for (const nodeId of ids) {
      const acknowledged = [...writer.acknowledged];
      const { series } = await vi.waitFor(async () => {
        const request = { name: "load", startMs: BigInt(startMs) };
        const answer = await queryRange(cluster.broker(nodeId).query, request);
        expect(answer.summary.missing).toEqual([]);
        return answer;
      }, waiting);
      const found = new Set(
        series.flatMap(({ hostId, points }) => points.map(([atMs, value]) => `${hostId} ${atMs} ${value}`)),
      );
      expect(acknowledged.filter((point) => !found.has(point))).toEqual([]);
    }
  }
  async function restart(nodeId: string, sources?: string): Promise<void> {
    await cluster.broker(nodeId).stop();
    if (sources === undefined) cluster.sources.delete(nodeId);
    else cluster.sources.set(nodeId, sources);
    await cluster.restart(nodeId);
    await expectAll();
  }
  return { expectAll, restart };
}

it.runIf(isFull)(
  "a rolling upgrade from the last release under writes loses nothing, and can be rolled back (P3)",
  { timeout },
  async ({ skip }) => {
    skip(!hasCommit(lastRelease), "the clone lacks this commit: run git fetch --unshallow");
    await using old = await TempDirectory.create();
    await extractRelease(lastRelease, old.path);
    await using cluster = await BrokerCluster.start([], ["--set", "store.level.generationAgeMs=5s"]);
    for (const nodeId of ["a", "b"]) {
      cluster.sources.set(nodeId, old.path);
      await cluster.add(nodeId);
    }
    await cluster.settled(["a", "b"]);
    await using writer = new Writer(cluster);
    // A broker begins to write segments once it knows that all members read them.
    for (const nodeId of ["a", "b"]) await expectSegments(nodeId);
    await writer.write(Array.from({ length: 72 }, (_, i) => startMs + i * 300_000));
    writer.start();

    const { expectAll, restart } = stepsOf(cluster, writer);
    async function storeOf(nodeId: string) {
      return (await cluster.broker(nodeId).admin.status({})).store!;
    }
    async function expectSegments(nodeId: string): Promise<void> {
      const segments = { directoryFormat: 3, isConverting: false };
      await expect.poll(() => storeOf(nodeId), waitingLong).toMatchObject({ damage: [], segments });
    }
    async function versionFindings(): Promise<string[]> {
      const { findings } = await cluster.broker("a").admin.status({});
      return findings.filter(({ kind }) => kind === "versions_differ").map(({ summary }) => summary);
    }

    // The new broker gets its share of the data from old ones.
    await cluster.add("c");
    await cluster.settled(ids);
    await cluster.cleared("a");
    await expectAll();
    await restart("c", old.path);
    expect((await storeOf("c")).damage).toEqual([]);
    await restart("c");
    await restart("a");
    await expect.poll(versionFindings, waiting).toEqual([`broker b is older than version ${version}`]);

    await restart("b");
    await expect.poll(versionFindings, waiting).toEqual([]);
    for (const nodeId of ids) await expectSegments(nodeId);
    await expectAll();
  },
);

it.runIf(isFull && hasCommit("1f27748"))(
  "a member of a 0.4.0 cluster that skips a minor version exits, and can still be upgraded through the last release (P3)",
  { timeout },
  async () => {
    await using older = await TempDirectory.create();
    await using last = await TempDirectory.create();
    await extractRelease("1f27748", older.path);
    await extractRelease(lastRelease, last.path);
    await using cluster = await BrokerCluster.start([]);
    for (const nodeId of ids) {
      cluster.sources.set(nodeId, older.path);
      await cluster.add(nodeId);
    }
    await cluster.settled(ids);
    await using writer = new Writer(cluster);
    await writer.write([startMs, startMs + hourMs]);

    const a = cluster.broker("a");
    await a.stop();
    const ports = ["--grpc-port", "0", "--http-port", "0", "--peer-port", `${a.peerPort}`];
    const { code, stdout, stderr } = await runBroker(["--node-id", "a", "--data-dir", a.dataDir, ...ports]);
    expect([code, stdout + stderr]).toEqual([78, expect.stringContaining("one minor version at a time")]);

    const { restart } = stepsOf(cluster, writer);
    for (const nodeId of ids) await restart(nodeId, last.path);
    await restart("a");
  },
);

/** Counts the samples of the hour before the writer's first one, with a query that can be cached. */
async function countEarlier({ httpUrl }: BrokerProcess): Promise<number> {
  const time = `${Math.floor(startMs / 1_000) - 1}`;
  const parameters = new URLSearchParams({
    query: "sum(count_over_time(earlier[1h]))",
    start: time,
    end: time,
    step: "60",
  });
  const response = await fetch(`${httpUrl}/api/v1/query_range?${parameters}`);
  const { data } = (await response.json()) as { data: { result: { values: [[number, string]] }[] } };
  return Number(data.result[0]?.values[0][1] ?? 0);
}

/** Starts a cluster of the last release on a Redis, with six hours of history and a writer that goes on. */
async function startOnRedis(stack: AsyncDisposableStack, layout: string) {
  const old = stack.use(await TempDirectory.create());
  await extractRelease(lastRelease, old.path);
  const redis = stack.use(await startDeployment("standalone"));
  const settings = [...redisSettings(redis), `store.redis.layout=${layout}`];
  const cluster = stack.use(
    await BrokerCluster.start(
      [],
      settings.flatMap((setting) => ["--set", setting]),
    ),
  );
  for (const nodeId of ids) {
    cluster.sources.set(nodeId, old.path);
    await cluster.add(nodeId);
  }
  await cluster.settled(ids);
  const writer = stack.use(new Writer(cluster));
  await writer.write(Array.from({ length: 72 }, (_, i) => startMs + i * 300_000));
  writer.start();

  let earlier = 0;
  /** Each host is written by its owner, so a single late sample shows whether that broker invalidates the cache of "a". */
  async function expectLateWrites(): Promise<void> {
    for (const hostId of hosts) {
      const reports = [reportOf(hostId, startMs - 60_000 - earlier++, [{ name: "earlier", value: 1 }])];
      const push = async () => (await cluster.broker("c").monitor.push({ reports })).outcome;
      await expect.poll(push, waiting).toMatchObject({ refusals: [], rejections: [] });
      expect(await countEarlier(cluster.broker("a"))).toBe(earlier);
    }
  }
  async function expectDelete(): Promise<void> {
    const a = cluster.broker("a");
    await vi.waitFor(async () => {
      await countEarlier(a);
      const metrics = await (await fetch(`${a.httpUrl}/metrics`)).text();
      expect(metricValue(metrics, "mon_query_cache_hits_total")! > 0).toBe(layout === "packed");
    }, waiting);
    const url = `${cluster.broker("b").httpUrl}/api/v1/admin/tsdb/delete_series?match[]=earlier`;
    await expect.poll(async () => (await fetch(url, { method: "POST" })).status, waiting).toBe(204);
    expect(await countEarlier(a)).toBe(0);
  }
  return { old, cluster, writer, expectLateWrites, expectDelete, ...stepsOf(cluster, writer) };
}

it("a rolling upgrade from the last release of brokers that share a plain Redis loses nothing (P3, P5, P9)", {
  timeout,
}, async ({ skip }) => {
  skip(!isFull, "runs in test:full");
  skip(!hasCommit(lastRelease), "the clone lacks this commit: run git fetch --unshallow");
  await using stack = new AsyncDisposableStack();
  const { writer, restart, expectLateWrites, expectDelete, expectAll } = await startOnRedis(stack, "plain");
  for (const nodeId of ids) {
    await restart(nodeId);
    await expectLateWrites();
  }
  await expectDelete();
  await writer[Symbol.asyncDispose]();
  await expectAll();
});

// Helm replaces one broker, and its pods are then deleted. Compose and systemd restart all brokers at once.
it.for(["after one has waited", "at once"])(
  "brokers that share a packed Redis migrate it when all are upgraded %s, and no cached result is stale (P3, P5, P9)",
  { timeout },
  async (procedure, { skip }) => {
    skip(!isFull, "runs in test:full");
    skip(!hasCommit(lastRelease), "the clone lacks this commit: run git fetch --unshallow");
    await using stack = new AsyncDisposableStack();
    const { old, cluster, writer, expectLateWrites, expectDelete, expectAll } = await startOnRedis(
      stack,
      "packed",
    );
    const findingsOf = async (nodeId: string) => (await cluster.broker(nodeId).admin.status({})).findings;
    cluster.sources.clear();
    if (procedure !== "at once") {
      await cluster.broker("b").stop();
      const waits = await cluster.restart("b");
      const refusal = { kind: "store_unavailable", summary: expect.stringContaining("stop all brokers") };
      await expect.poll(() => findingsOf("b"), waiting).toContainEqual(expect.objectContaining(refusal));
      expect((await fetch(`${waits.httpUrl}/readyz`)).status).toBe(503);
      await expectLateWrites();
    }

    await Promise.all(ids.map((nodeId) => cluster.broker(nodeId).stop()));
    await Promise.all(ids.map((nodeId) => cluster.restart(nodeId)));
    await expectAll();
    const kinds = async () => (await findingsOf("a")).map(({ kind }) => kind);
    await expect.poll(kinds, waiting).not.toContain("store_migrating");
    expect(await kinds()).not.toContain("data_damaged");
    await expectLateWrites();
    await expectDelete();
    await writer[Symbol.asyncDispose]();
    await expectAll();

    await cluster.broker("c").stop();
    cluster.sources.set("c", old.path);
    await expect(cluster.restart("c")).rejects.toThrow("to be of version 3 or earlier, got 5");
  },
);
