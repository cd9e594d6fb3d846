import { relative } from "node:path";
import { setImmediate } from "node:timers/promises";
import { systemClock } from "@mon/base/node";
import { type BrokerConfig, brokerSchema, loadConfig } from "@mon/config";
import { Intake } from "@mon/intake";
import { createLogger, type Logger } from "@mon/runtime";
import { fragmentFromSamples, Kind, MemoryStore, StoreError } from "@mon/store";
import type { CompleteStore } from "@mon/store/internal";
import { expect, it } from "vitest";
import { TempDirectory } from "../../../../tools/harness/temp-directory.ts";
import { type CreatedStore, createStore } from "../src/create-store.ts";
import { Migrations, type MigrationsUse } from "../src/migrations.ts";
import { ReconnectingStore } from "../src/reconnecting-store.ts";
import { Retention } from "../src/retention.ts";

type Start = Parameters<Migrations["start"]>[0];
const toA: Start = { to: "redis://a:1", order: "newest", bytesPerSecondMax: undefined };

/** Creates migrations between memory stores that survive a restart. `memory` is the source, and `redis://…` names a target. */
function migrationsOf(
  dataDir: string,
  url: string | undefined,
  stores: Record<string, CompleteStore> = {},
  idOf: (location: string) => string = () => "",
  writeTo: MigrationsUse["writeTo"] = async () => {},
) {
  const errors: string[] = [];
  const logger = {
    info() {},
    warn() {},
    error: (_: object, text: string) => errors.push(text),
  } as unknown as Logger;
  const redis = { url, layout: "packed", hashTags: true };
  const store = { kind: url === undefined ? "memory" : "redis", retentionMs: 1e9, retentionRules: [], redis };
  const create = (other: BrokerConfig): CreatedStore => {
    const location = other.store.redis.url ?? "memory";
    stores[location] ??= new MemoryStore();
    return {
      store: stores[location],
      retention: new Retention(other.store),
      location,
      storeId: () => idOf(location),
    };
  };
  const config = { dataDir, nodeId: "b", store } as unknown as BrokerConfig;
  const migrations = Migrations.of({ config, create, clock: systemClock, logger });
  const moving: boolean[] = [];
  migrations.use({
    changed() {},
    switched() {},
    isReady: async () => true,
    moving: (now) => moving.push(now),
    writeTo,
  });
  return { migrations, config, errors, moving };
}

async function opened(store: MemoryStore): Promise<MemoryStore> {
  await store.open();
  await store.write([
    fragmentFromSamples("h", Date.now(), [{ name: "v", labels: [], value: 1, kind: Kind.gauge, flags: 0 }]),
  ]);
  return store;
}

/** A store that refuses all writes with a retryable result. */
function busyStore(): MemoryStore {
  const store = new MemoryStore();
  store.importPartition = async () => {
    throw new StoreError("STORE_UNAVAILABLE", "no answer");
  };
  return store;
}

it("a migration is begun by a broker that has kept nothing in its directory yet", async () => {
  await using temp = await TempDirectory.create();
  const { migrations } = migrationsOf(`${temp.path}/not/yet`, undefined, {
    memory: await opened(new MemoryStore()),
  });
  await migrations.start(toA);
  await expect
    .poll(() => migrations.state)
    .toMatchObject({ end: undefined, progress: { record: { phase: "switched" } } });
  // After a restart, the broker still reports what to put into the configuration.
  const again = migrationsOf(`${temp.path}/not/yet`, undefined).migrations;
  expect(again.state?.config).toContain("url: redis://a:1");
  expect(await again.cancel()).toBe(false);
});

it("a migration waits for a target that takes longer to open than a broker's start would wait", async () => {
  await using temp = await TempDirectory.create();
  const target = new ReconnectingStore({
    kind: "redis",
    durability: "process",
    create: async () => new MemoryStore(),
    prepare: () => setImmediate(),
    sleep: async () => {},
    opened() {},
    closing: async () => {},
    logger: { info() {}, warn() {} },
    random: () => 0,
  });
  const stores = { memory: await opened(new MemoryStore()), "redis://a:1": target };
  const { migrations } = migrationsOf(temp.path, undefined, stores);
  await migrations.start(toA);
  await expect.poll(() => migrations.state).toMatchObject({ progress: { record: { phase: "switched" } } });
  expect(await target.latest(["h"])).toHaveLength(1);
});

it("a migration waits for reports on their way to its source, and loses none before, during or after it", async () => {
  await using temp = await TempDirectory.create();
  const [source, target] = [await opened(new MemoryStore()), new MemoryStore()];
  const isWritten = Promise.withResolvers<void>();
  const write = source.write.bind(source);
  source.write = async (fragments) => {
    await isWritten.promise;
    return await write(fragments);
  };
  const intake = new Intake({ store: source, clock: systemClock });
  const submit = (hostId: string) =>
    intake.native.submit([{ hostId, timestampMs: Date.now(), samples: [{ name: "v", value: 1 }] }]);
  const stores = { memory: source, "redis://a:1": target };
  const writeTo: MigrationsUse["writeTo"] = (store) => intake.writeTo(store);
  const { migrations, moving } = migrationsOf(temp.path, undefined, stores, undefined, writeTo);
  const before = submit("before");
  await migrations.start(toA);
  expect(migrations.store.repeater).toBeUndefined();
  isWritten.resolve();
  expect((await before).samplesStored).toBe(1);
  await expect.poll(() => moving).toEqual([true, false]);
  // Reports no longer go through the switchable store.
  migrations.store.write = () => Promise.reject(new Error("not in use"));
  expect((await submit("after")).samplesStored).toBe(1);
  const hosts = await target.hosts({ limit: 10 });
  expect(hosts.map(({ hostId }) => hostId).sort()).toEqual(["after", "before", "h"]);
});

it("a migration to the store in use under another name is refused", async () => {
  await using temp = await TempDirectory.create();
  const stores = { "redis://b:1": await opened(new MemoryStore()) };
  const { migrations } = migrationsOf(temp.path, "redis://b:1", stores, () => "the same");
  await expect(migrations.start(toA)).rejects.toThrow(/has the store in use/);
});

it("a migration that is begun while the last one lets go of its target is refused", async () => {
  await using temp = await TempDirectory.create();
  const target = new MemoryStore();
  const closing = Promise.withResolvers<void>();
  target.importPartition = async () => {
    throw new StoreError("STORE_UNUSABLE", "broken");
  };
  target.close = () => closing.promise;
  const stores = { memory: await opened(new MemoryStore()), "redis://a:1": target };
  const { migrations, moving } = migrationsOf(temp.path, undefined, stores);
  await migrations.start(toA);
  await expect.poll(() => migrations.store.repeater).toBeUndefined();
  target.importPartition = () => new Promise(() => {});
  await expect(migrations.start(toA)).rejects.toThrow(/under way already/);
  closing.resolve();
  await expect.poll(() => moving).toEqual([true, false]);
  expect(migrations.state?.end).toBe("failed");
});

it("a migration that was cancelled waits for nothing, and one that a stop cuts has not failed", async () => {
  await using temp = await TempDirectory.create();
  const stores = { memory: await opened(new MemoryStore()), "redis://a:1": busyStore() };
  const { migrations, errors } = migrationsOf(temp.path, undefined, stores);
  await migrations.start(toA);
  await expect.poll(() => migrations.state?.problem).toBe("no answer");
  await migrations.cancel();
  expect(migrations.state).toMatchObject({ end: "cancelled", problem: undefined });
  await migrations.start(toA);
  await migrations.stop();
  expect(errors).toEqual([]);
});

it("a configuration that has come to name the store in use, while that is moved back, is not complained about", async () => {
  await using temp = await TempDirectory.create();
  const stores: Record<string, MemoryStore> = { memory: await opened(new MemoryStore()) };
  const first = migrationsOf(temp.path, "redis://b:1", {
    "redis://b:1": await opened(new MemoryStore()),
  }).migrations;
  await first.start(toA);
  await expect.poll(() => first.warnings).toHaveLength(1);
  stores["redis://b:1"] = busyStore();
  const second = migrationsOf(temp.path, "redis://b:1", {
    ...stores,
    "redis://a:1": await opened(new MemoryStore()),
  }).migrations;
  await second.start({ ...toA, to: "redis://b:1" });
  await expect.poll(() => second.state?.problem).toBe("no answer");
  await second.stop();
  const third = migrationsOf(temp.path, "redis://a:1").migrations;
  expect(third.warnings).toEqual([]);
  await third.cancel();
  const fourth = migrationsOf(temp.path, "redis://a:1").migrations;
  expect(fourth.state).toBeUndefined();
});

it("a configuration that names the store in use at last, while the broker runs, is not complained about either", async () => {
  await using temp = await TempDirectory.create();
  const stores = { memory: await opened(new MemoryStore()) };
  const { migrations, config } = migrationsOf(temp.path, undefined, stores);
  await migrations.start(toA);
  await expect.poll(() => migrations.warnings).toHaveLength(1);
  await expect(migrations.start({ ...toA, to: "redis://b:1" })).rejects.toThrow(migrations.warnings[0]);
  const store = { ...config.store, redis: { ...config.store.redis, url: "redis://a:1" } };
  // Another part may still refuse a configuration that was validated.
  migrations.validate({ ...config, store });
  expect(migrations.warnings).toHaveLength(1);
  migrations.configure({ ...config, store });
  expect(migrations.warnings).toEqual([]);
  await migrations.start({ ...toA, to: "redis://b:1" });
  await expect.poll(() => migrations.warnings).toHaveLength(1);
  expect(migrationsOf(temp.path, "redis://a:1").migrations.created.location).toBe("redis://b:1");
});

it("a store has the same place whatever way leads to its directory", async () => {
  await using temp = await TempDirectory.create();
  const { config } = loadConfig(brokerSchema, { defaults: { nodeId: "b" } });
  const deps = { now: Date.now, logger: createLogger("b", "silent"), cluster: () => "" };
  const [byName, byPath] = [relative(process.cwd(), temp.path), temp.path].map(
    (dataDir) => createStore({ ...config, dataDir }, deps).location,
  );
  expect(byName).toBe(byPath);
});
