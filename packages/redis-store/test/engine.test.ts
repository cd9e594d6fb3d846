import { randomBytes } from "node:crypto";
import { type Fragment, fragmentFromSamples, type HostRuns } from "@mon/store";
import { allTime } from "@mon/store/internal";
import { ChunkMaker, SnapshotReader } from "@mon/store-engine/internal";
import { afterAll, beforeEach, expect, it, onTestFinished } from "vitest";
import { collect } from "../../../tools/harness/collect.ts";
import { until } from "../../../tools/harness/until.ts";
import { RedisEngineStore } from "../src/engine/redis-engine-store.ts";
import { useStandalone } from "./support/standalone.ts";

const server = useStandalone();
const maker = new ChunkMaker();
afterAll(() => maker.close());
beforeEach(() => server.redis.flushall());

const t0 = 1_767_225_600_000;

async function open(): Promise<RedisEngineStore> {
  const options = { reopenDelayMsMin: 1, reopenDelayMsMax: 20, cacheBytes: 0 };
  const store = new RedisEngineStore({ servers: server.options, now: () => t0, maker, options });
  onTestFinished(() => store.close());
  await store.open();
  return store;
}

function report(second: number): Fragment {
  return fragmentFromSamples("h", t0 + 1_000 * second, [
    { name: "a", labels: [], value: second, kind: 1, flags: 0 },
  ]);
}

/** A report of about 1 MB, half of which survives compression. */
function largeReport(second: number): Fragment {
  const samples = Array.from({ length: 1_000 }, () => {
    const labels = [{ name: "id", value: randomBytes(500).toString("hex") }];
    return { name: "a", labels, value: second, kind: 1, flags: 0 } as const;
  });
  return fragmentFromSamples("h", t0 + 1_000 * second, samples);
}

async function write(store: RedisEngineStore, fragment: Fragment): Promise<string> {
  return (await store.write([fragment]))[0]!.status;
}

function writeAgain(store: RedisEngineStore, fragment: Fragment): Promise<unknown> {
  return until("the write to be stored", async () => (await write(store, fragment)) === "stored");
}

async function contentOf(hosts: AsyncIterable<HostRuns>): Promise<{ values: number[]; isPartial: boolean }> {
  const all = await collect(hosts);
  return {
    values: all.flatMap(({ runs }) => runs.flatMap(({ values }) => [...values])).sort((a, b) => a - b),
    isPartial: all.some(({ missing }) => missing.length > 0),
  };
}

function read(store: RedisEngineStore): ReturnType<typeof contentOf> {
  return contentOf(store.select({ range: allTime }));
}

async function keysOf(kind: string): Promise<string[]> {
  return (await server.redis.keys(`monitor:${kind}:*`)).sort();
}

it("splits a long journal and a large segment over keys, and deletes the keys with their data", async () => {
  const first = await open();
  for (let second = 0; second < 6; second++) expect(await write(first, largeReport(second))).toBe("stored");
  const expected = await read(first);
  expect(expected.values).toHaveLength(6_000);
  expect(await keysOf("journal")).toHaveLength(2);
  await first.close();

  const store = await open();
  await store.pack(allTime.endMs);
  expect(await read(store)).toEqual(expected);
  expect((await keysOf("blob")).length).toBeGreaterThan(10);
  expect(await store.verify({ bytesPerSecondMax: Number.POSITIVE_INFINITY })).toMatchObject({ damage: [] });
  await until("only the open journal to be left", async () => (await keysOf("journal")).length === 1);

  await store.trim(t0 + 2 * 86_400_000);
  await until("the segment to be deleted", async () => (await server.redis.hlen("monitor:blobs:{m}")) === 0);
  expect(await keysOf("blob")).toEqual([]);
});

it("acknowledges nothing more once another process has opened the store", async () => {
  const former = await open();
  await write(former, report(1));
  const store = await open();
  expect(await write(former, report(2))).toBe("retry");
  await until("the former process to be locked out", async () =>
    ((await former.stats()).unavailable ?? "").includes("another process has the store open"),
  );
  expect(await write(store, report(3))).toBe("stored");
  await store.close();
  expect(await read(await open())).toEqual({ values: [1, 3], isPartial: false });
});

it("reports the loss when the server has lost the end of the journal", async () => {
  const store = await open();
  for (const second of [1, 2]) await write(store, report(second));
  await server.redis.rpop((await keysOf("journal"))[0]!);
  expect(await write(store, report(3))).toBe("retry");
  await writeAgain(store, report(4));
  expect(await read(store)).toEqual({ values: [1, 4], isPartial: true });
  await store.close();
  expect(await read(await open())).toEqual({ values: [1, 4], isPartial: true });
});

it("adds no batch to records that have gone back, and reports the loss", async () => {
  const store = await open();
  await write(store, report(1));
  const keys = [...(await keysOf("manifest")), ...(await keysOf("records"))];
  const dumps = await Promise.all(keys.map((key) => server.redis.dumpBuffer(key)));
  await store.pack(allTime.endMs);
  await server.redis.del(await keysOf("records"));
  for (const [i, key] of keys.entries()) await server.redis.restore(key, 0, dumps[i]!, "REPLACE");

  await expect(store.setMetadata("h", { a: "b" })).rejects.toThrow("lost earlier writes");
  await writeAgain(store, report(2));
  // The segment is found again by its footer.
  expect(await read(store)).toEqual({ values: [1, 2], isPartial: true });
});

it("reports a lost part of a segment as damage", async () => {
  const store = await open();
  await write(store, report(1));
  await store.pack(allTime.endMs);
  await server.redis.del(await keysOf("blob"));
  expect(await read(store)).toEqual({ values: [], isPartial: true });
});

it("rebuilds a host from its segments when the value of its record is lost", async () => {
  const first = await open();
  await write(first, report(1));
  await first.pack(allTime.endMs);
  await first.close();
  for (const key of (await keysOf("records")).slice(1)) await server.redis.hdel(key, "lh");
  const store = await open();
  expect((await store.stats()).damage).toEqual([expect.stringContaining("the value of a record is lost")]);
  expect(await store.latest(["h"])).toMatchObject([{ samples: [{ name: "a", value: 1 }] }]);
});

it("fails a read of a segment while the server refuses it, and finds no damage", async () => {
  const store = await open();
  await write(store, report(1));
  await store.pack(allTime.endMs);
  const snapshot = (await store.snapshot({ selectors: [[]], range: allTime }))!;
  const inWorker = () => contentOf(new SnapshotReader().open(snapshot.data).select({ range: allTime }));

  await server.redis.acl("SETUSER", "default", "-getrange");
  try {
    await expect(read(store)).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });
    await expect(inWorker()).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });
  } finally {
    await server.redis.acl("SETUSER", "default", "+getrange");
  }
  expect(await read(store)).toEqual({ values: [1], isPartial: false });
  expect(await inWorker()).toEqual({ values: [1], isPartial: false });
});

it("keeps the journal and leaves no blob while a segment cannot be stored", async () => {
  const store = await open();
  await write(store, report(1));
  await server.redis.acl("SETUSER", "default", "-exists");
  try {
    await expect(store.pack(allTime.endMs)).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });
  } finally {
    await server.redis.acl("SETUSER", "default", "+exists");
  }
  await until("the flush to succeed", async () => (await store.stats()).generations === 1);
  expect(await read(store)).toEqual({ values: [1], isPartial: false });
  expect(await keysOf("blob")).toHaveLength(1);
  expect(await server.redis.hlen("monitor:blobs:{m}")).toBe(1);
});
