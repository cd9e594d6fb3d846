import { blockMs, type Fragment, fragmentFromSamples } from "@mon/store";
import { beforeEach, expect, it, onTestFinished } from "vitest";
import { collect } from "../../../tools/harness/collect.ts";
import { RedisStore, type RedisStoreOptions } from "../src/index.ts";
import { commandsDuring } from "./support/command-counts.ts";
import { useStandalone } from "./support/standalone.ts";

const server = useStandalone();
const nowMs = Date.now();
const oldMs = nowMs - 48 * blockMs;
let clockMs = nowMs;

beforeEach(async () => {
  clockMs = nowMs;
  await server.redis.flushall();
});

async function open(options: RedisStoreOptions = {}): Promise<RedisStore> {
  const store = new RedisStore({ servers: server.options, now: () => clockMs, options });
  onTestFinished(() => store.close());
  await store.open();
  await store.loadSeries();
  return store;
}

/** Returns a report for each of some hosts, whose one series is named like their group. */
function group(name: string, hosts: number, timestampMs: number): Fragment[] {
  return Array.from({ length: hosts }, (_, i) =>
    fragmentFromSamples(`${name}-${i}`, timestampMs, [{ name, value: 1 }]),
  );
}

async function timestampsOf(store: RedisStore, name: string, startMs: number): Promise<number[]> {
  const matchers = [{ label: "__name__", type: "=", value: name } as const];
  const hosts = await collect(store.select({ matchers, range: { startMs, endMs: nowMs } }));
  return hosts.flatMap(({ runs }) => runs.flatMap(({ timestampsMs }) => [...timestampsMs]));
}

/** Returns the number of hosts whose series a query reads from Redis, and checks that it finds all hosts of its group. */
async function hostsReadBy(store: RedisStore, name: string, hosts: number): Promise<number> {
  const query = async () => expect(await timestampsOf(store, name, oldMs)).toHaveLength(hosts);
  return (await commandsDuring(server.redis, query)).hvals ?? 0;
}

it("recalls only the hosts that have the metric, and reads each of them once", async () => {
  await (await open()).write([...group("jobs", 30, oldMs), ...group("nodes", 5, oldMs)]);
  const store = await open();
  expect(await store.stats()).toMatchObject({ hosts: 35, hostsInMemory: 0 });
  const both = () => Promise.all([1, 2].map(() => timestampsOf(store, "nodes", oldMs)));
  expect(await commandsDuring(server.redis, both)).toMatchObject({ hvals: 5 });
  expect(await store.stats()).toMatchObject({ hostsInMemory: 5 });
  expect(await hostsReadBy(store, "nodes", 5)).toBe(0);
});

it("recalls hosts within a limit in bytes, and replaces those that no query has used for a minute", async () => {
  await (await open()).write([...group("jobs", 30, oldMs), ...group("nodes", 5, oldMs)]);
  const store = await open({ hostBytesMax: 36_000 });
  await hostsReadBy(store, "jobs", 30);
  expect(await store.stats()).toMatchObject({ hostsInMemory: 11 });
  await hostsReadBy(store, "nodes", 5);
  // Without room, the query reads its own hosts twice, and no others.
  expect(await hostsReadBy(store, "nodes", 5)).toBe(10);
  clockMs += 60_000;
  expect(await hostsReadBy(store, "nodes", 5)).toBe(5);
  expect(await hostsReadBy(store, "nodes", 5)).toBe(0);
  expect(await store.stats()).toMatchObject({ hostsInMemory: 11 });
});

it("keeps the hosts of the last day in memory at the start, until they have been unused for an hour", async () => {
  await (await open()).write([
    ...group("nodes", 5, nowMs - 3 * blockMs),
    ...group("jobs", 3, nowMs - 3 * blockMs),
  ]);
  const store = await open();
  clockMs += blockMs / 2;
  expect(await hostsReadBy(store, "nodes", 5)).toBe(0);
  clockMs += blockMs / 2;
  await store.pack(Number.NEGATIVE_INFINITY);
  expect(await store.stats()).toMatchObject({ hosts: 8, hostsInMemory: 5 });
});

it.each([
  ["evicted", oldMs],
  ["in memory", nowMs - 6 * blockMs],
])("stops asking about silent hosts that are %s, and sees each one that resumes (R20)", async (_, lastMs) => {
  const writer = await open();
  await writer.write(group("jobs", 10, lastMs));
  const store = await open();
  const startMs = lastMs + blockMs;
  const ask = async () => expect(await timestampsOf(store, "jobs", startMs)).toEqual([]);
  expect(await commandsDuring(server.redis, ask)).toMatchObject({ zrevrange: 10 });
  const again = await commandsDuring(server.redis, ask);
  expect([again.zrevrange, again.hkeys]).toEqual([undefined, undefined]);
  // The writer still has these hosts in its cache, and their series are not new.
  await writer.write([group("jobs", 1, startMs)[0]!, group("jobs", 2, nowMs)[1]!]);
  expect(await timestampsOf(store, "jobs", startMs)).toEqual([startMs, nowMs]);
});

it("keeps asking about silent hosts while a broker of release 0.4.0 uses the store", async () => {
  await (await open()).write(group("jobs", 10, oldMs));
  const [key] = await server.redis.keys("monitor:written:*");
  await server.redis.hset(key!, "old", nowMs, "segments:old", nowMs);
  const store = await open();
  const ask = () => timestampsOf(store, "jobs", nowMs - blockMs);
  await ask();
  expect(await commandsDuring(server.redis, ask)).toMatchObject({ zrevrange: 10 });
});
