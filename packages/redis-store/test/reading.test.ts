import {
  blockMs,
  blockStart,
  type ColumnSlice,
  type Fragment,
  fragmentFromSamples,
  type HostRuns,
  Kind,
} from "@mon/store";
import { selectByHost } from "@mon/store/internal";
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from "vitest";
import { collect } from "../../../tools/harness/collect.ts";
import { type RedisDeployment, startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { until } from "../../../tools/harness/until.ts";
import { RedisStore, type RedisStoreOptions } from "../src/index.ts";
import { LruCache } from "../src/read/lru-cache.ts";
import { ReplicaView } from "../src/read/replica-view.ts";
import { slotOf } from "../src/servers/slot.ts";
import { WriteGuard } from "../src/servers/write-guard.ts";
import type { Reply } from "../src/wire/reply.ts";
import { createRandom } from "./support/random.ts";
import { batch, optionsOf } from "./support/servers.ts";

let standalone: RedisDeployment;
let sentinel: RedisDeployment;
let prefixes = 0;

beforeAll(async () => {
  [standalone, sentinel] = await Promise.all([startDeployment("standalone"), startDeployment("sentinel")]);
});
afterAll(async () => {
  await Promise.all([standalone?.stop(), sentinel?.stop()]);
});

async function open(deployment: RedisDeployment, options: RedisStoreOptions = {}): Promise<RedisStore> {
  const store = new RedisStore({
    cluster: () => "brokers",
    servers: optionsOf(deployment),
    now: Date.now,
    options: { prefix: `r${prefixes++}`, retentionMs: Number.POSITIVE_INFINITY, ...options },
  });
  // The periodic checks of the servers would count among the reads that these tests measure.
  using _start = vi.spyOn(WriteGuard.prototype, "start").mockResolvedValue();
  await store.open();
  onTestFinished(() => store.close());
  return store;
}

const start = blockStart("h", 1_767_225_600_000);
const model = fragmentFromSamples(
  "h",
  start,
  Array.from({ length: 10 }, (_, i) => ({
    name: `metric_${i}`,
    labels: [],
    kind: Kind.gauge,
    value: Math.sqrt(i + 2),
    flags: 0,
  })),
);

function reports(count: number, stepMs: number, hostId = "h"): Fragment[] {
  return Array.from({ length: count }, (_, i) => ({ ...model, hostId, timestampMs: start + i * stepMs }));
}

async function slicesOf(
  store: RedisStore,
  request: Partial<Parameters<RedisStore["read"]>[0]> = {},
): Promise<ColumnSlice[]> {
  const all = { hostId: "h", startMs: start, endMs: start + 40 * 24 * blockMs };
  const slices: ColumnSlice[] = [];
  for await (const slice of store.read({ ...all, ...request })) slices.push(slice);
  return slices;
}

function samplesOf(slices: readonly ColumnSlice[]): number {
  return slices.reduce(
    (sum, { columns }) => sum + columns.reduce((own, { timestampsMs }) => own + timestampsMs.length, 0),
    0,
  );
}

function bytesOf(reply: Reply): number {
  if (Array.isArray(reply)) return reply.reduce((sum: number, one) => sum + bytesOf(one), 0);
  return reply instanceof Uint8Array ? reply.length : 8;
}

/** Measures the replies that the store receives for its reads. */
function metered(store: RedisStore): { total: number; most: number; underWay: number; underWayMost: number } {
  const servers = store.servers!;
  const { read } = servers;
  const meter = { total: 0, most: 0, underWay: 0, underWayMost: 0 };
  servers.read = async (...args) => {
    meter.underWayMost = Math.max(meter.underWayMost, ++meter.underWay);
    const outcomes = await read.apply(servers, args);
    meter.underWay--;
    let bytes = 0;
    for (const outcome of outcomes) if (outcome.error === undefined) bytes += bytesOf([...outcome.replies]);
    meter.total += bytes;
    meter.most = Math.max(meter.most, bytes);
    return outcomes;
  };
  return meter;
}

it("reads a month of reports a megabyte or so at a time, packed or not", async () => {
  const store = await open(standalone);
  const count = 30 * 24 * 60;
  const all = reports(count, 60_000);
  const writer = await open(standalone, { prefix: `r${prefixes - 1}` });
  for (let begin = 0; begin < count; begin += 5_000) await writer.write(all.slice(begin, begin + 5_000));
  const meter = metered(store);
  expect(samplesOf(await slicesOf(store))).toBe(10 * count);
  expect(meter.total).toBeGreaterThan(4_000_000);
  expect(meter.most).toBeLessThan(1_000_000);
  expect(meter.underWayMost).toBe(1);
  await store.pack(start + 31 * 24 * blockMs);
  meter.most = 0;
  expect(samplesOf(await slicesOf(store))).toBe(10 * count);
  expect(meter.most).toBeLessThan(1_000_000);
});

it("selects many hosts in as many round trips as one takes, and gives what reads of each do (R15)", async () => {
  const seed = Number(process.env.SEED ?? 1);
  const random = createRandom(seed);
  const store = await open(standalone, { chunkCacheBytesMax: 0 });
  const write = (count: number) =>
    store.write(
      Array.from({ length: 40 * count }, (_, i) => {
        const samples = ["a", "b", "c"].map((name) => ({
          name,
          labels: [],
          kind: Kind.gauge,
          value: random(),
          flags: 0,
        }));
        return fragmentFromSamples(`h${i % 40}`, start + Math.floor(60 * random()) * (blockMs / 20), samples);
      }),
    );
  await write(30);
  await store.pack(start + 2 * blockMs);
  await write(5);
  const gather = async (hosts: AsyncIterable<HostRuns>) => {
    const all = [];
    for await (const { runs, targets: _, ...host } of hosts)
      all.push({
        ...host,
        runs: runs.map((run) => `${run.series.name} ${run.timestampsMs} ${run.values}`).sort(),
      });
    return all;
  };
  const selector = {
    matchers: [{ label: "__name__", type: "!=", value: "b" } as const],
    range: { startMs: start + blockMs / 2, endMs: start + 3 * blockMs },
  };
  const expected = await gather(selectByHost(store, selector));
  const reads = vi.spyOn(store.servers!, "read");
  expect(await gather(store.select(selector)), `SEED=${seed}`).toEqual(expected);
  expect(expected.flatMap(({ runs }) => runs)).toHaveLength(80);
  expect(reads.mock.calls.length).toBeLessThan(20);
});

/** Returns scrapes of 500 series, whose values are the number of the scrape. */
function scrapes(numbers: readonly number[], hostId = "h"): Fragment[] {
  const labels = [{ name: "instance", value: `${hostId}:9100` }];
  return numbers.map((value) =>
    fragmentFromSamples(
      hostId,
      start + 1_000 * value,
      Array.from({ length: 500 }, (_, i) => ({ name: `m_${i}`, labels, value })),
    ),
  );
}

async function valuesOf(store: RedisStore, value: string): Promise<number[]> {
  const range = { startMs: start, endMs: start + 24 * blockMs };
  const hosts = await collect(store.select({ matchers: [{ label: "__name__", type: "=", value }], range }));
  return hosts.flatMap(({ runs }) => runs.flatMap(({ values }) => [...values]));
}

it("fetches a scrape once for all queries, and sees another broker's late write and delete (R20)", async () => {
  const store = await open(standalone);
  const other = await open(standalone, { prefix: `r${prefixes - 1}` });
  await other.write(scrapes([1, 3, 4]));
  expect(await valuesOf(store, "m_1")).toEqual([1, 3, 4]);
  await other.write(scrapes([2]));
  const meter = metered(store);
  expect(await valuesOf(store, "m_2")).toEqual([1, 2, 3, 4]);
  // A scrape takes 4 kB.
  expect(meter.total).toBeLessThan(6_000);
  await other.deleteSamples({ selectors: [[]], range: { startMs: start + 4_000, endMs: start + 4_000 } });
  expect(await valuesOf(store, "m_2")).toEqual([1, 2, 3]);
  expect((await store.latest(["h"]))[0]!.samples[0]).toMatchObject({ value: 3 });
});

it("fetches only the reports that a repeated selector has not decoded yet, unless one is gone (R20)", async () => {
  const store = await open(standalone);
  const other = await open(standalone, { prefix: `r${prefixes - 1}` });
  const write = (...values: number[]) =>
    other.write(values.map((value) => fragmentFromSamples("h", start + value, [{ name: "m", value }])));
  const reads = vi.spyOn(store.servers!, "read");
  const fetches = () =>
    reads.mock.calls.filter(([[batch]]) => Buffer.from(batch!.commands).includes("HMGET"));
  await write(1, 3, 4);
  for (let i = 0; i < 3; i++) expect(await valuesOf(store, "m")).toEqual([1, 3, 4]);
  expect(fetches()).toHaveLength(1);
  await write(2, 5);
  for (let i = 0; i < 2; i++) expect(await valuesOf(store, "m")).toEqual([1, 2, 3, 4, 5]);
  // The command has its name, a key and two fields.
  expect(Buffer.from(fetches().at(-1)![0][0]!.commands).toString("latin1")).toMatch(/^\*4\r/);
  const [part] = await collect(store.select({ range: { startMs: start + 2, endMs: start + 3 } }));
  expect([...part!.runs[0]!.values]).toEqual([2, 3]);
  await other.deleteSamples({ selectors: [[]], range: { startMs: start + 3, endMs: start + 3 } });
  expect(await valuesOf(store, "m")).toEqual([1, 2, 4, 5]);
});

it("lists no bucket of a packed block, unless it has a late sample (R15)", async () => {
  const store = await open(standalone);
  await store.write(scrapes([1, 2, 3_601, 3_604, 7_201, 7_202]));
  expect((await store.pack(start + 3 * blockMs)).blocks).toBe(3);
  await store.write(scrapes([3_603]));
  const reads = vi.spyOn(store.servers!, "read");
  expect(await valuesOf(store, "m_1")).toEqual([1, 2, 3_601, 3_603, 3_604, 7_201, 7_202]);
  const sent = Buffer.concat(
    reads.mock.calls.flatMap(([batches]) => batches.map(({ commands }) => commands)),
  );
  expect(new Set(sent.toString("latin1").match(/(?<=:metrics:\{h\}:)\d+/g))).toEqual(
    // The last two blocks of the range are always listed.
    new Set([1, 23, 24].map((hour) => `${start + hour * blockMs}`)),
  );
});

it("reads cached pages after one round trip, and sees another broker's merge and delete (R20)", async () => {
  const store = await open(standalone);
  const other = await open(standalone, { prefix: `r${prefixes - 1}` });
  await other.write(scrapes([1, 2, 3_601, 3_602]));
  await other.pack(start + 2 * blockMs);
  expect(await valuesOf(store, "m_1")).toEqual([1, 2, 3_601, 3_602]);
  const reads = vi.spyOn(store.servers!, "read");
  expect(await valuesOf(store, "m_1")).toEqual([1, 2, 3_601, 3_602]);
  const ofHost = reads.mock.calls.filter(([batches]) => Buffer.from(batches[0]!.commands).includes("{h}"));
  expect(ofHost).toHaveLength(1);
  await other.pack(start + 48 * blockMs);
  await other.deleteSamples({ selectors: [[]], range: { startMs: start + 2_000, endMs: start + 2_000 } });
  expect(await valuesOf(store, "m_1")).toEqual([1, 3_601, 3_602]);
});

it("checks a listing in one round trip, and sees a write that replaces a packed fragment (R20)", async () => {
  const store = await open(standalone);
  const other = await open(standalone, { prefix: `r${prefixes - 1}` });
  await other.write(scrapes([1, 2, 3_601, 3_602]));
  expect(await valuesOf(store, "m_1")).toEqual([1, 2, 3_601, 3_602]);
  const reads = vi.spyOn(store.servers!, "read");
  expect(await valuesOf(store, "m_2")).toEqual([1, 2, 3_601, 3_602]);
  const ofHost = reads.mock.calls
    .flatMap(([batches]) => batches)
    .filter(({ commands }) => Buffer.from(commands).includes("{h}"));
  // Two indexes, the two buckets that have fragments, and two days.
  expect(ofHost).toMatchObject([{ count: 6 }]);
  // The first bucket has as many fields afterwards as before.
  await other.pack(start + blockMs);
  await other.write(scrapes([3, 4]));
  expect(await valuesOf(store, "m_1")).toEqual([1, 2, 3, 4, 3_601, 3_602]);
});

it("finds another broker's new series with a selector that it has used before (R20)", async () => {
  const store = await open(standalone, { hostIdleMs: Number.MAX_SAFE_INTEGER });
  const other = await open(standalone, { prefix: `r${prefixes - 1}` });
  await other.write(scrapes([1]));
  expect(await valuesOf(store, "m_1")).toEqual([1]);
  await other.write([fragmentFromSamples("h", start, [{ name: "m_1", value: 7 }]), ...scrapes([2], "i")]);
  expect(await valuesOf(store, "m_1")).toEqual([7, 1, 2]);
  const [first] = await collect(store.select({ range: { startMs: start, endMs: start + blockMs } }));
  expect(first!.targets!.map(({ hostId, labels }) => labels[0]?.value ?? hostId).sort()).toEqual([
    "h",
    "h:9100",
    "i:9100",
  ]);
});

it("finds fragments although the set of unpacked blocks is lost", async () => {
  const store = await open(standalone);
  await store.write(scrapes([1, 2]));
  expect(await store.servers!.send([batch("h", `DEL r${prefixes - 1}:unpacked:{h}`)])).toMatchObject([
    { replies: [1] },
  ]);
  expect(await valuesOf(store, "m_1")).toEqual([1, 2]);
});

it("loads the series of a fleet in small pages, after which a query does not read them", async () => {
  const writer = await open(standalone);
  for (let host = 0; host < 60; host++) await writer.write(scrapes([1], `h${host}`));
  const store = await open(standalone, { prefix: `r${prefixes - 1}`, hostIdleMs: Number.MAX_SAFE_INTEGER });
  const meter = metered(store);
  await store.loadSeries();
  expect(meter.most).toBeLessThan(meter.total / 3);
  meter.total = 0;
  expect(await collect(store.series({}))).toHaveLength(60);
  expect(meter.total).toBeLessThan(5_000);
});

it("evicts the least recently used entries above the byte limit", () => {
  const cache = new LruCache<number>(10_000);
  for (let i = 0; i < 4; i++) cache.set(`${i}`, i, 2_100);
  cache.get("0");
  cache.set("4", 4, 2_100);
  cache.set("5", 5, 20_000);
  expect([0, 1, 2, 3, 4, 5].filter((i) => cache.get(`${i}`) !== undefined)).toEqual([0, 2, 3, 4]);
  expect(cache.use.bytes).toBeLessThanOrEqual(10_000);
});

it("knows the latest values of 10,000 hosts in one call, in the order asked", async () => {
  const store = await open(standalone);
  const hostIds = Array.from({ length: 10_000 }, (_, i) => `host-${(i * 7919) % 10_000}`);
  for (let begin = 0; begin < hostIds.length; begin += 1_000)
    await store.write(hostIds.slice(begin, begin + 1_000).flatMap((hostId) => reports(1, 1, hostId)));
  const meter = metered(store);
  const latest = await store.latest(hostIds);
  expect(latest.map(({ hostId }) => hostId)).toEqual(hostIds);
  expect(latest.every(({ samples, lastSeenMs }) => samples.length === 10 && lastSeenMs === start)).toBe(true);
  expect(meter.most).toBeLessThan(4_000_000);
});

it("reads from a replica where the answer may be so old, says how old it is, and else from the primary", async () => {
  const store = await open(sentinel, { copies: 3 });
  await store.write(reports(100, 1_000));
  const newest = await slicesOf(store);
  expect(newest.map(({ ageMs }) => ageMs)).toEqual([undefined]);
  const [slice] = await slicesOf(store, { ageMsMax: 60_000 });
  expect(slice).toEqual({ ...newest[0], ageMs: expect.any(Number) });
  expect(slice!.ageMs).toBeGreaterThanOrEqual(1);
  expect(slice!.ageMs).toBeLessThanOrEqual(60_000);
  // A replica's lag counts as at least one millisecond.
  expect(await slicesOf(store, { ageMsMax: 0.5 })).toEqual(newest);
});

it("selects from a replica where the answer may be so old, and says how old it is", async () => {
  const store = await open(sentinel, { copies: 3 });
  await store.write(reports(100, 1_000));
  const range = { startMs: start, endMs: start + 100_000 };
  const [newest] = await collect(store.select({ range }));
  expect([newest!.runs[0]!.values.length, newest!.ageMs]).toEqual([100, undefined]);
  expect(await collect(store.select({ range, ageMsMax: 60_000 }))).toEqual([
    { ...newest, ageMs: expect.any(Number) },
  ]);
});

it("stays with one replica for a read, and begins again where another answers (R15)", async () => {
  const store = await open(sentinel, { copies: 3 });
  const servers = store.servers!;
  const view = new ReplicaView(servers, 60_000);
  const slot = slotOf("h");
  const asked: (string | undefined)[] = [];
  const { read } = servers;
  servers.read = async (batches, options) => {
    const outcomes = await read.call(servers, batches, options);
    asked.push(...outcomes.map((outcome) => (outcome.error === undefined ? outcome.replica : "error")));
    return outcomes;
  };
  for (let i = 0; i < 4; i++) await view.read([batch("h", "EXISTS x:{h}")]);
  expect(new Set(asked).size).toBe(1);
  const before = view.incarnation(slot);
  const replica = sentinel.servers.find(({ port }) => asked[0] === `127.0.0.1:${port}`)!;
  await replica.kill();
  await until("another server to answer", async () => {
    await view.read([batch("h", "EXISTS x:{h}")]);
    return asked.at(-1) !== asked[0];
  });
  expect(view.incarnation(slot)).not.toBe(before);
  await replica.start();
});
