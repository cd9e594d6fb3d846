import { setTimeout as delay } from "node:timers/promises";
import { blockMs, blockStart, type Fragment, fragmentFromSamples, Kind } from "@mon/store";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { collect } from "../../../tools/harness/collect.ts";
import { type RedisDeployment, startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { until } from "../../../tools/harness/until.ts";
import { RedisStore } from "../src/index.ts";
import { KeySpace, queuePartitions } from "../src/keys/key-space.ts";
import * as queueScripts from "../src/queue/queue-scripts.ts";
import { ReportQueue } from "../src/queue/report-queue.ts";
import { ServerError } from "../src/servers/server-error.ts";
import { replaceScript } from "../src/write/scripts.ts";
import { open, optionsOf } from "./support/servers.ts";
import { migrationOf } from "./support/slot-migration.ts";

let deployment: RedisDeployment;

beforeAll(async () => {
  deployment = await startDeployment("cluster");
});
afterAll(() => deployment?.stop());

/** Opens a store with one-minute buckets, so that most latest pointers refer to another key. */
async function openStore(prefix: string, now: () => number): Promise<RedisStore> {
  const store = new RedisStore({
    servers: optionsOf(deployment),
    now,
    options: { prefix, bucketMs: 60_000 },
  });
  await store.open();
  onTestFinished(() => store.close());
  return store;
}

function report(hostId: string, timestampMs: number, name: string): Fragment {
  return fragmentFromSamples(hostId, timestampMs, [
    { name, labels: [], kind: Kind.gauge, value: Math.sin(timestampMs), flags: 0 },
  ]);
}

async function instantsOf(store: RedisStore, hostId: string, startMs: number): Promise<number[]> {
  const instants: number[] = [];
  for await (const { columns, missing } of store.read({ hostId, startMs, endMs: startMs + 10 * blockMs })) {
    expect(missing).toEqual([]);
    for (const { timestampsMs } of columns) instants.push(...timestampsMs);
  }
  return instants.sort((a, b) => a - b);
}

/** Runs the work, and tolerates a refusal because the slot is migrating. A script that fails halfway is still an error. */
async function attempt(work: () => Promise<unknown>): Promise<void> {
  try {
    await work();
  } catch (error) {
    if (!(error instanceof ServerError) || error.fault !== "unserved") throw error;
  }
}

test("a selection finds all samples of a host of which only some keys have moved (R15)", async () => {
  const hostId = "selected";
  const startMs = blockStart(hostId, Date.now()) - blockMs;
  const store = await openStore("selected", Date.now);
  const instants = [startMs, startMs + 60_000, startMs + 120_000];
  await store.write(instants.map((ms) => report(hostId, ms, "a")));
  const selected = async (): Promise<number[]> => {
    const hosts = await collect(store.select({ range: { startMs, endMs: startMs + blockMs } }));
    return hosts.flatMap(({ runs }) => runs.flatMap(({ timestampsMs }) => [...timestampsMs]));
  };
  expect(await selected()).toEqual(instants);
  const migration = migrationOf(deployment, store.servers!, hostId);
  await migration.begin();
  for (const key of await migration.left()) {
    await migration.move(key);
    expect(await selected()).toEqual(instants);
  }
  await migration.finish();
  expect(await selected()).toEqual(instants);
});

test("a block whose last bucket moves while it is packed keeps the newest values of all its series", async () => {
  const hostId = "packed";
  const startMs = blockStart(hostId, Date.now()) - blockMs;
  const store = await openStore("packed", () => startMs);
  // Enough fragments that the script is called twice, for different buckets.
  const late = Array.from({ length: 2_400 }, (_, i) => report(hostId, startMs + 10 + i * 80, "late"));
  const reports = [report(hostId, startMs, "early"), ...late];
  for (const fate of await store.write(reports)) expect(fate).toMatchObject({ status: "stored" });
  const servers = store.servers!;
  const migration = migrationOf(deployment, servers, hostId);
  const send = servers.send.bind(servers);
  let isMoving = false;
  servers.send = async (batches, options) => {
    if (!isMoving && Buffer.from(batches[0]!.commands).includes(replaceScript.sha)) {
      isMoving = true;
      await migration.begin();
      await migration.move(new KeySpace("packed").metrics(hostId, startMs + 180_000));
    }
    return send(batches, options);
  };
  await attempt(() => store.pack(startMs + blockMs));
  expect(isMoving).toBe(true);
  await migration.finish();
  await store.pack(startMs + blockMs);
  const [host] = await store.latest([hostId]);
  expect(host?.samples.map(({ name }) => name).sort()).toEqual(["early", "late"]);
  expect(await instantsOf(store, hostId, startMs)).toEqual(reports.map(({ timestampMs }) => timestampMs));
});

test("a host is written to, packed and cleaned while its slot moves: each report is there once, no key stays behind", async () => {
  const hostId = "busy";
  const firstMs = blockStart(hostId, Date.now()) - 3 * blockMs;
  let nowMs = firstMs;
  const store = await openStore("busy", () => nowMs);
  // Cleaning compares its clock with the servers'.
  const cleaner = await openStore("busy", Date.now);
  const migration = migrationOf(deployment, store.servers!, hostId);
  const acknowledged: number[] = [];
  let isMoving = true;
  const writing = (async () => {
    while (isMoving) {
      // A block has some sixty reports, each in a bucket of its own or in one that others have begun.
      nowMs = Math.max(nowMs + 1, Math.min(nowMs + 55_000, Date.now()));
      const one = report(hostId, nowMs, `series-${acknowledged.length % 3}`);
      for (;;) {
        const [fate] = await store.write([one]);
        if (fate!.status === "stored") break;
        expect(fate).toMatchObject({ status: "retry" });
        await delay(1);
      }
      acknowledged.push(one.timestampMs);
    }
  })();
  const upkeep = (async () => {
    while (isMoving) {
      await attempt(() => cleaner.pack(nowMs));
      await attempt(() => cleaner.clean());
    }
  })();
  await until("two blocks", () => nowMs > firstMs + 2 * blockMs);
  await migration.begin();
  for (const key of await migration.left()) await migration.move(key);
  await migration.finish();
  const reached = acknowledged.length;
  await until("writes at the new server", () => acknowledged.length > reached + 10);
  isMoving = false;
  await Promise.all([writing, upkeep]);
  expect(await migration.left()).toEqual([]);
  expect(await instantsOf(store, hostId, firstMs)).toEqual(acknowledged);
  await store.pack(nowMs);
  expect(await instantsOf(store, hostId, firstMs)).toEqual(acknowledged);
});

test("queued reports that are put off while their partition's slot moves come out again", async () => {
  const servers = await open(deployment, {}, { scripts: Object.values(queueScripts) });
  const deps = { servers, keys: new KeySpace("queue"), consumer: "one" };
  const queue = new ReportQueue(deps, { takeBytesMax: 1, postponeMs: 1 });
  const reports = Array.from({ length: 2 * queuePartitions }, (_, i) => report(`h${i}`, 1, "load"));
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
