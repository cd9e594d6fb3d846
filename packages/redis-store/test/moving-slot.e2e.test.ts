import { setTimeout as delay } from "node:timers/promises";
import { allTime } from "@mon/store/internal";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type RedisDeployment, startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { until } from "../../../tools/harness/until.ts";
import { manifestTag } from "../src/engine/engine-keys.ts";
import type { RedisStore } from "../src/index.ts";
import { KeySpace, queuePartitions } from "../src/keys/key-space.ts";
import * as queueScripts from "../src/queue/queue-scripts.ts";
import { ReportQueue } from "../src/queue/report-queue.ts";
import { openStore, report, store, valuesOf } from "./support/segment-store.ts";
import { admin, open, optionsOf, textOf } from "./support/servers.ts";
import { migrationOf } from "./support/slot-migration.ts";

const nowMs = Date.now();
let deployment: RedisDeployment;

beforeAll(async () => {
  deployment = await startDeployment("cluster");
});
afterAll(() => deployment?.stop());

/** Opens a store that reads every segment from the servers. A warning, as of a reopening, fails the test. */
function openUncached(prefix: string): Promise<RedisStore> {
  return openStore({
    servers: optionsOf(deployment),
    options: { prefix, chunkCacheBytesMax: 0 },
    logger: { warn: (facts, message) => expect.soft({ message, facts }).toBeUndefined() },
  });
}

async function keysOf(pattern: string): Promise<string[]> {
  const found = await Promise.all(deployment.servers.map((server) => admin(server, "KEYS", pattern)));
  return [...new Set((found as Uint8Array[][]).flat().map(textOf))];
}

test("a selection finds all samples while only some keys of a segment or of the manifest have moved (P5)", async () => {
  const [writer, reader] = [await openUncached("selected"), await openUncached("selected")];
  const values = Object.fromEntries(Array.from({ length: 8_000 }, () => [`a${crypto.randomUUID()}`, 1]));
  await store(writer, report("large", nowMs, values), report("h", nowMs, { a: 0 }));
  await writer.pack(allTime.endMs);
  await store(writer, report("h", nowMs + 1, { a: 1 }));
  const expected = await valuesOf(reader);
  expect(expected["h a"]).toEqual([0, 1]);
  const parts = await keysOf("selected:blob:*");
  expect(parts.length).toBeGreaterThan(1);
  for (const tag of [/\{(.*)\}/.exec(parts[0]!)![1]!, manifestTag]) {
    const migration = migrationOf(deployment, writer.servers!, tag);
    await migration.begin();
    for (const key of await migration.left()) {
      await migration.move(key);
      expect(await valuesOf(reader)).toEqual(expected);
    }
    await migration.finish();
    expect(await valuesOf(reader)).toEqual(expected);
  }
}, 120_000);

test("a store opens, writes, flushes and deletes while the manifest's slot stays half moved (P3, P9)", async () => {
  const first = await openUncached("stuck");
  await store(first, report("h", nowMs, { a: 0, early: 0 }), report("gone", nowMs, { deleted: 0 }));
  await first.pack(allTime.endMs);
  const migration = migrationOf(deployment, first.servers!, manifestTag);
  await migration.begin();
  const values = [0];
  const check = async (): Promise<void> => {
    await using opened = await openUncached("stuck");
    for (const one of [first, opened]) {
      expect(await valuesOf(one)).toEqual({ "h a": values, "h early": [0] });
      const [host, ...others] = await one.latest(["h", "gone"]);
      expect(others).toEqual([]);
      expect(host!.samples.map(({ name, value }) => `${name} ${value}`).sort()).toEqual([
        `a ${values.at(-1)}`,
        "early 0",
      ]);
      expect(await one.hosts({ limit: 9 })).toMatchObject([{ metadata: { step: `${values.length}` } }]);
      expect(await one.stats()).toMatchObject({ damage: [] });
    }
  };
  const work = async (): Promise<void> => {
    await using writer = await openUncached("stuck");
    const timestampMs = nowMs + values.length;
    await store(
      writer,
      report("h", timestampMs, { a: values.length }),
      report("gone", timestampMs, { deleted: 1 }),
    );
    values.push(values.length);
    await writer.setMetadata("h", { step: `${values.length}` });
    const selectors = [[{ label: "__name__", type: "=", value: "deleted" }]] as const;
    await first.deleteSamples({ selectors, range: allTime, removedHostIds: ["gone"] });
    await first.pack(allTime.endMs);
    await check();
  };
  await work();
  for (const kinds of [/:journal:.*:0$/, /:records:.*[02468]$/, /:manifest:/, /:records:/]) {
    for (const key of await migration.left()) if (kinds.test(key)) await migration.move(key);
    await work();
  }
  await migration.finish();
  await check();
  await work();
  expect(textOf(await admin(migration.target, "HGET", "stuck:manifest:{m}", "pending"))).toBe("0");
}, 120_000);

test("a host is written to, packed and cleaned while the manifest's slot moves: each report is there once, no key stays behind", async () => {
  const [writer, cleaner] = [await openUncached("busy"), await openUncached("busy")];
  const migration = migrationOf(deployment, writer.servers!, manifestTag);
  const acknowledged: number[] = [];
  let isMoving = true;
  const writing = (async () => {
    while (isMoving) {
      await store(writer, report("h", nowMs + acknowledged.length, { a: acknowledged.length }));
      acknowledged.push(acknowledged.length);
      await delay(1);
    }
  })();
  const upkeep = (async () => {
    while (isMoving) {
      for (const one of [writer, cleaner]) await one.pack(allTime.endMs);
      await cleaner.clean();
    }
  })();
  const moreWrites = (count: number): Promise<void> => {
    const reached = acknowledged.length;
    return until("more writes", () => acknowledged.length >= reached + count);
  };
  await moreWrites(50);
  await migration.begin();
  for (const key of await migration.left()) {
    await migration.move(key);
    await moreWrites(1);
  }
  await migration.finish();
  await moreWrites(10);
  isMoving = false;
  await Promise.all([writing, upkeep]);
  expect(await migration.left()).toEqual([]);
  expect(await valuesOf(cleaner)).toEqual({ "h a": acknowledged });
  await writer.close();
  expect(await valuesOf(await openUncached("busy"))).toEqual({ "h a": acknowledged });
}, 120_000);

test("queued reports that are put off while their partition's slot moves come out again", async () => {
  const servers = await open(deployment, {}, { scripts: Object.values(queueScripts) });
  const deps = { servers, keys: new KeySpace("queue"), consumer: "one" };
  const queue = new ReportQueue(deps, { takeBytesMax: 1, postponeMs: 1 });
  const reports = Array.from({ length: 2 * queuePartitions }, (_, i) => report(`h${i}`, 1, { load: 1 }));
  for (const one of reports) await queue.offer([one]);
  const partition = 3;
  const taken = (await queue.take(partition))!;
  const migration = migrationOf(deployment, servers, String(partition));
  await migration.begin();
  await queue.postpone(taken, taken.fragments);
  await until("them to have rested", async () => (await queue.reclaim(partition)) > 0);
  await migration.finish();
  const hosts: string[] = [];
  for (let next = await queue.take(partition); next !== undefined; next = await queue.take(partition)) {
    hosts.push(...next.fragments.map(({ hostId }) => hostId));
    await queue.finish(next);
  }
  expect(hosts).toHaveLength(2);
  expect(hosts).toContain(taken.fragments[0]!.hostId);
});
