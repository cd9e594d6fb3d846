import { hash } from "node:crypto";
import { readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { gunzipSync } from "node:zlib";
import { RedisStore } from "@mon/redis-store";
import { seriesKey } from "@mon/store";
import { allTime, type CompleteStore } from "@mon/store/internal";
import { expect, it, onTestFinished } from "vitest";
import { collect } from "../../../tools/harness/collect.ts";
import { freePorts } from "../../../tools/harness/free-port.ts";
import { RedisServer } from "../../../tools/harness/redis/redis-server.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";

const releases = join(import.meta.dirname, "fixtures/released");
const commits = (await readdir(releases, { withFileTypes: true }))
  .filter((entry) => entry.isDirectory())
  .map(({ name }) => name);

/** The digests of what the reader of the old layout returned for each fixture. */
const digests: Readonly<Record<string, string>> = {
  "1f27748": "a72baaccea0f48fe",
  "92889b4": "60259d2342f29a01",
  a1fba15: "f184ede33db8da81",
  ae59091: "2b450280926b6383",
  d5b237d: "bf2ec4226cc73175",
  ee8a622: "df5b5f3e63216b47",
};

function digestOf({ hosts, latest, metrics, samples }: Awaited<ReturnType<typeof contentOf>>): string {
  const lines = [
    ...hosts.map(
      ({ hostId, lastSeenMs, series, metadata }) =>
        `${hostId} ${lastSeenMs} ${series} ${Object.entries(metadata).sort()}`,
    ),
    ...latest.flatMap((host) =>
      host.samples.map((one) => `${host.hostId} ${seriesKey(one)} ${one.timestampMs} ${one.value}`),
    ),
    ...metrics.map(({ name }) => name),
    ...samples,
  ];
  return hash("sha256", lines.join("\n")).slice(0, 16);
}

async function contentOf(store: CompleteStore) {
  const hosts = await store.hosts({ limit: 10_000 });
  const samples = (await collect(store.select({ range: allTime, withFlags: true }))).flatMap(
    ({ hostId, runs, missing }) => {
      expect(missing).toEqual([]);
      return runs.flatMap(({ series: { name, labels, kind }, timestampsMs, values }) => {
        const start = `${hostId} ${name}{${labels.map((label) => `${label.name}=${label.value}`)}} ${kind}`;
        return Array.from(timestampsMs, (timestampMs, i) => `${start} ${timestampMs} ${values[i]}`);
      });
    },
  );
  return {
    hosts,
    latest: await store.latest(hosts.map(({ hostId }) => hostId)),
    metrics: await store.metrics({}),
    samples: samples.sort(),
  };
}

it.each(commits)("the packed Redis of the release %s migrates whole", async (commit) => {
  const fixture = async (name: string): Promise<Buffer> =>
    gunzipSync(await readFile(join(releases, commit, name)));
  await using directory = await TempDirectory.create();
  await writeFile(join(directory.path, "dump.rdb"), await fixture("redis.rdb.gz"));
  const [port] = await freePorts(1);
  const redis = new RedisServer({
    kind: "server",
    folder: directory.path,
    port: port!,
    directives: { save: '""' },
  });
  await redis.start();
  onTestFinished(() => redis.stop());
  const deps = {
    servers: { url: `redis://127.0.0.1:${port}` },
    now: Date.now,
    options: { retentionMs: Number.POSITIVE_INFINITY },
  };
  // The store would watch the mark of the closed process for 12 seconds.
  const wait = (ms: number, signal: AbortSignal): Promise<void> =>
    delay(ms < 1_000 ? 0 : ms, undefined, { signal });
  {
    await using migrating = new RedisStore({ ...deps, migrates: true, engine: { wait } });
    await migrating.open();
    await migrating.waitForMigration();
  }
  await using store = new RedisStore(deps);
  await store.open();
  const content = await contentOf(store);
  expect(content.hosts).not.toEqual([]);
  expect(content.latest.map(({ hostId }) => hostId)).toEqual(content.hosts.map(({ hostId }) => hostId));
  expect(digestOf(content)).toBe(digests[commit]);
  const stored = new Set(content.samples);
  const lines = (await fixture("samples.txt.gz")).toString().trimEnd().split("\n");
  expect(lines.filter((line) => !stored.has(line)).slice(0, 10)).toEqual([]);
  expect(await store.lossRecords()).toEqual([]);
});
