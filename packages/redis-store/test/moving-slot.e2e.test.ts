import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { allTime } from "@mon/store/internal";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { type RedisDeployment, startDeployment } from "../../../tools/harness/redis/deployment.ts";
import type { RedisServer } from "../../../tools/harness/redis/redis-server.ts";
import { until } from "../../../tools/harness/until.ts";
import { manifestTag } from "../src/engine/engine-keys.ts";
import { PlainRedisStore, type RedisStore } from "../src/index.ts";
import { KeySpace, queuePartitions } from "../src/keys/key-space.ts";
import * as queueScripts from "../src/queue/queue-scripts.ts";
import { ReportQueue } from "../src/queue/report-queue.ts";
import { slotOf } from "../src/servers/slot.ts";
import { whenAvailable } from "./support/engine-process.ts";
import { openStore, report, store, valuesOf } from "./support/segment-store.ts";
import { admin, batch, open, optionsOf, send, textOf } from "./support/servers.ts";
import { type Migration, migrationOf } from "./support/slot-migration.ts";

const isFull = process.env.MON_TEST === "full";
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

async function keysOf(pattern: string, { servers } = deployment): Promise<string[]> {
  const found = await Promise.all(servers.map((server) => admin(server, "KEYS", pattern)));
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

/** Starts a cluster for a test that replaces a primary. */
async function startOwnCluster(): Promise<RedisDeployment> {
  const own = await startDeployment("cluster");
  onTestFinished(() => own.stop());
  return own;
}

/** Moves the keys that match, and waits until the replicas of both primaries know that. */
async function moveSome(migration: Migration, keys: RegExp): Promise<void> {
  await migration.begin();
  const moved = (await migration.left()).filter((key) => keys.test(key));
  expect(moved).not.toEqual([]);
  for (const key of moved) await migration.move(key);
  for (const primary of [migration.source, migration.target]) {
    const offsets = async (): Promise<number[]> => {
      const info = textOf(await admin(primary, "INFO", "replication"));
      return [/,offset=(\d+)/, /master_repl_offset:(\d+)/].map((field) => Number(field.exec(info)?.[1]));
    };
    const [, written] = await offsets();
    await until("the replica", async () => (await offsets())[0]! >= written!);
  }
}

async function replicaOf({ servers }: RedisDeployment, primary: RedisServer): Promise<RedisServer> {
  const port = /port=(\d+)/.exec(textOf(await admin(primary, "INFO", "replication")))![1];
  return servers.find((server) => server.port === Number(port))!;
}

/** Runs the manual's remedy. It is repeated, because it refuses to run until the failed primary is back as a replica. */
async function fixCluster({ port }: RedisServer): Promise<void> {
  const run = (action: string): Promise<boolean> =>
    promisify(execFile)("redis-cli", ["--cluster", action, `127.0.0.1:${port}`, "--cluster-yes"]).then(
      () => true,
      () => false,
    );
  await until("the repair", async () => (await run("fix")) && (await run("check")), 30_000);
}

function interruptionOf(tag: string): RegExp {
  return new RegExp(`slot ${slotOf(tag)} was interrupted.*redis-cli --cluster fix`);
}

test.runIf(isFull)(
  "when the source of the manifest's half-moved slot dies, the slot is refused until it is repaired, and nothing is lost (P3, P5)",
  async () => {
    const own = await startOwnCluster();
    const first = await openStore({ servers: optionsOf(own) });
    await store(first, report("h", nowMs, { a: 0 }));
    await first.pack(allTime.endMs);
    await store(first, report("h", nowMs + 1, { a: 1 }));
    const migration = migrationOf(own, first.servers!, manifestTag);
    const successor = await replicaOf(own, migration.source);
    await moveSome(migration, /:journal:|:manifest:/);
    const keysOn = async (server: RedisServer): Promise<string[]> =>
      ((await admin(server, "KEYS", `*{${manifestTag}}*`)) as Uint8Array[]).map(textOf).sort();
    const left = await keysOn(successor);
    await migration.source.kill();

    const cause = interruptionOf(manifestTag);
    const next = report("h", nowMs + 2, { a: 2 });
    const isRefused = async (one: RedisStore): Promise<boolean> => {
      const [result] = await one.write([next]);
      expect(result).toMatchObject({ status: "retry" });
      return result!.status === "retry" && cause.test(result!.reason);
    };
    await until("the refusal", () => isRefused(first));
    const second = await whenAvailable(() => openStore({ servers: optionsOf(own) }));
    for (const one of [first, second]) {
      await until("the refusal", () => isRefused(one));
      expect(await one.stats()).toMatchObject({ unavailable: expect.stringMatching(cause), damage: [] });
      expect(await valuesOf(one).then(({ missing }) => String(missing), String)).toMatch(cause);
    }
    expect(await keysOn(successor)).toEqual(left);

    await migration.source.start();
    await fixCluster(successor);
    for (const one of [first, second]) {
      await until("a write", async () => (await one.write([next]))[0]!.status === "stored");
      expect(await whenAvailable(() => valuesOf(one))).toEqual({ "h a": [0, 1, 2] });
      await one.checkForLosses();
      expect(await one.lossRecords()).toEqual([]);
    }
  },
  120_000,
);

test.runIf(isFull)(
  "after a planned failover of the source, both layouts refuse a half-moved slot with a mark, and record no loss (P3, R27)",
  async () => {
    const own = await startOwnCluster();
    const servers = await open(own);
    const { tag } = servers.primaries()[0]!;
    const packed = await openStore({ servers: optionsOf(own) });
    const plain = new PlainRedisStore({
      servers: optionsOf(own),
      now: Date.now,
      options: { prefix: "plain" },
    });
    onTestFinished(() => plain.close());
    await plain.open();
    // The host's keys are in the slot of the first primary's marks.
    for (const one of [packed, plain]) await store(one, report(tag, nowMs, { a: 0 }));
    await send(servers, tag, [`SET counter:{${tag}} 1`]);
    const migration = migrationOf(own, servers, tag);
    const successor = await replicaOf(own, migration.source);
    await moveSome(migration, /./);
    await admin(successor, "CLUSTER", "FAILOVER");
    await until("the failover", async () =>
      textOf(await admin(migration.source, "INFO", "replication")).includes("role:slave"),
    );

    // These commands follow MOVED to the new owner.
    const cause = expect.stringMatching(interruptionOf(tag));
    const next = report(tag, nowMs + 1, { a: 1 });
    expect((await send(servers, tag, [`INCR counter:{${tag}}`])).error).toMatchObject({ message: cause });
    // The first write may still reach the former primary, which refuses it for another reason.
    await until("the refusal", async () => {
      const [result] = await plain.write([next]);
      expect(result).toMatchObject({ status: "retry" });
      return result!.status === "retry" && interruptionOf(tag).test(result!.reason);
    });
    expect(await servers.read([{ ...batch(tag, "INFO server"), isKeyless: true }])).toMatchObject([
      { ageMs: 0 },
    ]);
    for (const one of [packed, plain]) {
      await expect(one.checkForLosses()).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });
      await until("the outage", async () =>
        interruptionOf(tag).test(String((await one.stats()).unavailableShards)),
      );
    }
    await until("a write to another slot", async () => (await packed.write([next]))[0]!.status === "stored");
    expect(await admin(successor, "CLUSTER", "COUNTKEYSINSLOT", String(slotOf(tag)))).toBe(0);

    await fixCluster(successor);
    await until("a write", async () => (await plain.write([next]))[0]!.status === "stored");
    for (const one of [packed, plain]) {
      await whenAvailable(() => one.checkForLosses());
      expect(await one.lossRecords()).toEqual([]);
      expect(await valuesOf(one)).toEqual({ [`${tag} a`]: [0, 1] });
    }
  },
  120_000,
);

test.runIf(isFull)(
  "when the target of the manifest's half-moved slot dies, the keys that have moved are not created again (P3)",
  async () => {
    const own = await startOwnCluster();
    const first = await openStore({ servers: optionsOf(own) });
    await store(first, report("h", nowMs, { a: 0 }));
    const migration = migrationOf(own, first.servers!, manifestTag);
    const successor = await replicaOf(own, migration.target);
    await moveSome(migration, /:journal:|:manifest:/);
    const left = await migration.left();
    await migration.target.kill();
    const next = report("h", nowMs + 1, { a: 1 });
    await until("the refusal", async () => {
      const [result] = await first.write([next]);
      expect(result).toMatchObject({ status: "retry" });
      return result!.status === "retry" && interruptionOf(manifestTag).test(result!.reason);
    });
    expect(await migration.left()).toEqual(left);

    await migration.target.start();
    await Promise.all([
      fixCluster(successor),
      until("a write", async () => (await first.write([next]))[0]!.status === "stored"),
    ]);
    expect(await whenAvailable(() => valuesOf(first))).toEqual({ "h a": [0, 1] });
    expect(await first.lossRecords()).toEqual([]);
  },
  120_000,
);

test.runIf(isFull)(
  "while redis-cli repairs a half-moved slot, neither layout creates the keys that are on the other server again (P3)",
  async () => {
    const packed = await openStore({ servers: optionsOf(deployment), options: { prefix: "repaired" } });
    const options = { prefix: "repaired-plain" };
    const plain = new PlainRedisStore({ servers: optionsOf(deployment), now: Date.now, options });
    onTestFinished(() => plain.close());
    await plain.open();
    const stores = [packed, plain];
    for (const one of stores) await store(one, report(manifestTag, nowMs, { a: 0 }));
    await packed.pack(allTime.endMs);
    const migration = migrationOf(deployment, packed.servers!, manifestTag);
    await moveSome(migration, /^repaired/);
    for (const one of stores) await store(one, report(manifestTag, nowMs + 1, { a: 1 }));
    // This is the first step of a repair that keeps the slot at its source.
    await admin(migration.source, "CLUSTER", "SETSLOT", String(slotOf(manifestTag)), "STABLE");
    const next = report(manifestTag, nowMs + 2, { a: 2 });
    for (const [result] of await Promise.all(stores.map((one) => one.write([next]))))
      expect(result).toMatchObject({ status: "retry" });
    await until("the refusal", async () =>
      interruptionOf(manifestTag).test((await packed.stats()).unavailable ?? ""),
    );
    expect((await migration.left()).filter((key) => key.startsWith("repaired"))).toEqual([]);

    await fixCluster(migration.source);
    for (const one of stores) {
      await until("a write", async () => (await one.write([next]))[0]!.status === "stored");
      expect(await whenAvailable(() => valuesOf(one))).toEqual({ [`${manifestTag} a`]: [0, 1, 2] });
      expect(await one.lossRecords()).toEqual([]);
    }
  },
  120_000,
);

test.runIf(isFull)(
  "a half-moved slot is refused although neither of its primaries knows of the move, until it is repaired (P3)",
  async () => {
    const own = await startOwnCluster();
    const first = await openStore({ servers: optionsOf(own) });
    await store(first, report("h", nowMs, { a: 0 }));
    const migration = migrationOf(own, first.servers!, manifestTag);
    await first.close();
    const { source, target } = migration;
    const [owner, holder] = [await replicaOf(own, source), await replicaOf(own, target)];
    await moveSome(migration, /:manifest:|:records:/);
    const keysOfOwner = (): Promise<unknown> =>
      admin(owner, "CLUSTER", "COUNTKEYSINSLOT", String(slotOf(manifestTag)));
    const left = await keysOfOwner();
    for (const [primary, successor] of [
      [source, owner],
      [target, holder],
    ] as const) {
      await admin(successor, "CLUSTER", "FAILOVER");
      await until("the failover", async () =>
        textOf(await admin(primary, "INFO", "replication")).includes("role:slave"),
      );
    }

    const second = await whenAvailable(() => openStore({ servers: optionsOf(own) }));
    const remedy = /:(\d+) are unreachable: run (CLUSTER SETSLOT \d+ IMPORTING \w+)/;
    await until("the refusal", async () => remedy.test((await second.stats()).unavailable ?? ""));
    const [, port, command] = remedy.exec((await second.stats()).unavailable!)!;
    expect(Number(port)).toBe(holder.port);
    expect(await keysOfOwner()).toBe(left);

    await admin(holder, ...command!.split(" "));
    await fixCluster(owner);
    await until(
      "a write",
      async () => (await second.write([report("h", nowMs + 1, { a: 1 })]))[0]!.status === "stored",
    );
    expect(await whenAvailable(() => valuesOf(second))).toEqual({ "h a": [0, 1] });
    expect(await second.lossRecords()).toEqual([]);
  },
  120_000,
);

test.runIf(isFull)(
  "a store does not create its manifest or records again, even if a repair begins before it has seen the move (P3)",
  async () => {
    const own = await startOwnCluster();
    const first = await openStore({ servers: optionsOf(own) });
    await store(first, report("h", nowMs, { a: 0 }));
    const migration = migrationOf(own, first.servers!, manifestTag);
    await migration.begin();
    const records = (await migration.left()).filter((key) => key.includes(":records:"));
    const { source, target } = migration;
    await admin(source, "MIGRATE", "127.0.0.1", String(target.port), "", "0", "5000", "KEYS", ...records);
    await admin(source, "CLUSTER", "SETSLOT", String(slotOf(manifestTag)), "STABLE");
    await expect(first.pack(allTime.endMs)).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });
    expect((await migration.left()).filter((key) => records.includes(key))).toEqual([]);
    await fixCluster(source);
    await until(
      "a write",
      async () => (await first.write([report("h", nowMs + 1, { a: 1 })]))[0]!.status === "stored",
    );
    expect(await whenAvailable(() => valuesOf(first))).toEqual({ "h a": [0, 1] });
    expect(await first.lossRecords()).toEqual([]);
  },
  120_000,
);

test.each(["journal", "manifest", "blob"])(
  "a repair that begins before a store has seen the move of a %s key loses nothing, and records no loss (P3, P5)",
  async (kind) => {
    const own = await startOwnCluster();
    const deps = { servers: optionsOf(own), options: { chunkCacheBytesMax: 0 } };
    const [writer, reader] = [await openStore(deps), await openStore(deps)];
    await store(writer, report("h", nowMs, { a: 0 }));
    await writer.pack(allTime.endMs);
    await store(writer, report("h", nowMs + 1, { a: 1 }));
    const keys = await keysOf(`monitor:${kind}:*`, own);
    const tag = /\{(.*)\}/.exec(keys[0]!)![1]!;
    const migration = migrationOf(own, writer.servers!, tag);
    await migration.begin();
    const { source, target } = migration;
    const moved = keys.filter((key) => key.includes(`{${tag}}`));
    await admin(source, "MIGRATE", "127.0.0.1", String(target.port), "", "0", "5000", "KEYS", ...moved);
    await admin(source, "CLUSTER", "SETSLOT", String(slotOf(tag)), "STABLE");

    const next = report("h", nowMs + 2, { a: 2 });
    const [written] = await writer.write([next]);
    await valuesOf(reader).catch(() => {});
    await writer.checkForLosses().catch(() => {});
    await fixCluster(source);
    if (written!.status !== "stored")
      await until("a write", async () => (await writer.write([next]))[0]!.status === "stored");
    for (const one of [writer, reader, await whenAvailable(() => openStore(deps))]) {
      expect(await whenAvailable(() => valuesOf(one))).toEqual({ "h a": [0, 1, 2] });
      await whenAvailable(() => one.checkForLosses());
      expect(await one.lossRecords()).toEqual([]);
    }
  },
  120_000,
);
