import { blockMs, type Fragment, fragmentFromSamples, Kind, type MetricStore, seriesKey } from "@mon/store";
import { createBackup, verifyBackup } from "@mon/store/backup";
import { expect, it, onTestFinished } from "vitest";
import { collect } from "../../../tools/harness/collect.ts";
import { until } from "../../../tools/harness/until.ts";
import { RedisStore, type RedisStoreOptions } from "../src/index.ts";
import { useStandalone } from "./support/standalone.ts";

const server = useStandalone();
let prefixes = 0;

async function open(options: RedisStoreOptions): Promise<RedisStore> {
  const store = new RedisStore({ servers: server.options, now: Date.now, options });
  await store.open();
  onTestFinished(() => store.close());
  return store;
}

function nextPrefix(): string {
  return `s${prefixes++}`;
}

function report(hostId: string, timestampMs: number, values: Record<string, number>): Fragment {
  const samples = Object.entries(values).map(([name, value]) => ({
    name,
    labels: [],
    kind: Kind.gauge,
    value,
    flags: 0,
  }));
  return fragmentFromSamples(hostId, timestampMs, samples);
}

async function stored(store: MetricStore, ...fragments: Fragment[]): Promise<void> {
  for (const fate of await store.write(fragments)) expect(fate).toMatchObject({ status: "stored" });
}

async function retried(store: MetricStore, fragment: Fragment): Promise<void> {
  await until("a write", async () => (await store.write([fragment]))[0]?.status === "stored");
}

async function seriesOf(store: MetricStore, hostId: string): Promise<string[]> {
  const names: string[] = [];
  for await (const { series } of store.series({ hostIds: [hostId] })) names.push(...series.map(seriesKey));
  return names;
}

async function samplesOf(store: MetricStore, hostId: string): Promise<number> {
  let samples = 0;
  for await (const { columns } of store.read({ hostId, startMs: 0, endMs: 8e15 }))
    for (const { timestampsMs } of columns) samples += timestampsMs.length;
  return samples;
}

it("lets stores write to one host at once: each sees the series of the other, and no value goes back (R19)", async () => {
  const prefix = nextPrefix();
  const stores = [await open({ prefix }), await open({ prefix })];
  const nowMs = Date.now();
  await Promise.all(
    Array.from({ length: 100 }, (_, i) => {
      const own = i % 2;
      const instant = nowMs + ((i * 37) % 100);
      return stored(
        stores[own]!,
        report("h", instant, { shared: (i * 37) % 100, [`own_${own}_${i % 7}`]: i }),
      );
    }),
  );
  const [first, second] = await Promise.all(stores.map((store) => store.latest(["h"])));
  expect(first).toEqual(second);
  expect(first![0]!.lastSeenMs).toBe(nowMs + 99);
  expect(first![0]!.samples.find(({ name }) => name === "shared")).toMatchObject({
    value: 99,
    timestampMs: nowMs + 99,
  });
  expect(await seriesOf(stores[0]!, "h")).toHaveLength(15);
  expect(await seriesOf(stores[1]!, "h")).toHaveLength(15);
  expect(await samplesOf(stores[1]!, "h")).toBe(200);
});

it("writes a series again that another store has trimmed", async () => {
  const prefix = nextPrefix();
  const [writer, trimmer] = [await open({ prefix }), await open({ prefix })];
  const nowMs = Date.now();
  await stored(writer, report("h", nowMs - 5 * blockMs, { a: 1 }), report("h", nowMs, { b: 1 }));
  expect(await trimmer.trim(nowMs - 2 * blockMs)).toMatchObject({ seriesRemoved: 1, hostsRemoved: 0 });
  expect(await seriesOf(writer, "h")).toEqual(["b"]);
  await stored(writer, report("h", nowMs + 1, { a: 2 }));
  expect(await seriesOf(trimmer, "h")).toEqual(["a", "b"]);
  await trimmer.trim(nowMs + blockMs * 30);
  expect(await trimmer.hosts({ limit: 10 })).toEqual([]);
  await stored(writer, report("h", nowMs + 31 * blockMs, { a: 3 }));
  expect((await trimmer.hosts({ limit: 10 })).map(({ hostId }) => hostId)).toEqual(["h"]);
  expect(await seriesOf(trimmer, "h")).toEqual(["a"]);
});

it("notices that all keys are lost, records that, and stores the series of a host again", async () => {
  const prefix = nextPrefix();
  const store = await open({ prefix });
  const nowMs = Date.now();
  await stored(store, report("h", nowMs, { a: 1, b: 2 }));
  expect(await seriesOf(store, "h")).toEqual(["a", "b"]);
  const keys = await server.redis.keys(`${prefix}:*`);
  await server.redis.del(...keys);
  await retried(store, report("h", nowMs + 1, { a: 3, b: 4 }));
  const other = await open({ prefix });
  expect(await seriesOf(other, "h")).toEqual(["a", "b"]);
  expect(await samplesOf(other, "h")).toBe(2);
  expect(await other.lossRecords()).not.toEqual([]);
});

it("keeps the last values of a host whose reports have ever new sets of series (R19)", async () => {
  const prefix = nextPrefix();
  const store = await open({ prefix });
  const nowMs = Date.now();
  for (let i = 0; i < 300; i++) {
    // Each report has a different subset of the series.
    const names = [0, 1, 2, 3, 4, 5, 6, 7, 8, 9].filter((bit) => ((i * 7 + 1) >> bit) & 1);
    await stored(store, report("h", nowMs + i, Object.fromEntries(names.map((name) => [`m${name}`, i]))));
  }
  const newest = new Map<string, number>();
  for (let i = 0; i < 300; i++)
    for (let bit = 0; bit < 10; bit++) if (((i * 7 + 1) >> bit) & 1) newest.set(`m${bit}`, i);
  const [latest] = await store.latest(["h"]);
  expect(new Map(latest!.samples.map(({ name, value }) => [name, value]))).toEqual(newest);
  await store.close();
  const [again] = await (await open({ prefix })).latest(["h"]);
  expect(again).toEqual(latest);
});

it("keeps metadata of any names, and any number of them", async () => {
  const store = await open({ prefix: nextPrefix() });
  const metadata = Object.fromEntries(Array.from({ length: 9_000 }, (_, i) => [`k${i}`, "v"]));
  await store.setMetadata("h", metadata);
  await store.setMetadata("h", Object.fromEntries([["__proto__", "v"]]));
  const [host] = await store.hosts({ limit: 1 });
  expect(Object.keys(host!.metadata).sort()).toEqual([...Object.keys(metadata), "__proto__"].sort());
});

it("refuses host ids that could leave their place, and stores the rest", async () => {
  const store = await open({ prefix: nextPrefix() });
  const nowMs = Date.now();
  const hostile = ["", "a}:{b", "{}", "a b", "a\r\nFLUSHALL\r\n", "a:1", "ä", "x".repeat(129)];
  const fates = await store.write([...hostile, "good"].map((hostId) => report(hostId, nowMs, { a: 1 })));
  expect(fates.map(({ status }) => status)).toEqual([...hostile.map(() => "rejected"), "stored"]);
  expect((await store.hosts({ limit: 100 })).map(({ hostId }) => hostId)).toEqual(["good"]);
  for (const hostId of hostile) expect(await samplesOf(store, hostId)).toBe(0);
});

it("names a damaged segment in queries, exports and backups, and serves the rest (P5)", async () => {
  const options = { prefix: nextPrefix(), retentionMs: Number.POSITIVE_INFINITY, chunkCacheBytesMax: 0 };
  const store = await open(options);
  const nowMs = Date.now() - 10 * blockMs;
  await stored(
    store,
    ...Array.from({ length: 200 }, (_, i) => report("h", nowMs + i, { a: i, b: Math.sin(i) })),
  );
  expect((await store.pack(Date.now())).blocks).toBeGreaterThan(0);
  await stored(store, report("h", nowMs + 1_000, { a: 1 }));
  for (const key of await server.redis.keys(`${options.prefix}:blob:*`))
    await server.redis.setrange(key, 40, "damaged");
  const slices = await collect(store.read({ hostId: "h", startMs: 0, endMs: 8e15 }));
  expect(slices.flatMap(({ missing }) => missing)).not.toEqual([]);
  expect(slices.flatMap(({ columns }) => columns.map(({ values }) => [...values]))).toContainEqual([1]);
  const [partition] = await collect(store.partitions());
  await expect(collect(store.exportPartition(partition!))).rejects.toMatchObject({ code: "STORE_CORRUPT" });
  const { partitionsDamaged } = await verifyBackup(createBackup(store, { createdAtMs: 0, monVersion: "" }));
  expect(partitionsDamaged).toBeGreaterThan(0);
});
