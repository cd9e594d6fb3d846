import { blockMs, type Fragment, fragmentFromSamples, Kind, type WriteFate } from "@mon/store";
import { expect, it, onTestFinished } from "vitest";
import { seededCount } from "../../../tools/harness/seeded-count.ts";
import { RedisStore } from "../src/index.ts";
import { HostBuckets } from "../src/keys/host-buckets.ts";
import { KeySpace } from "../src/keys/key-space.ts";
import { registryPartition } from "../src/keys/registry-partition.ts";
import { KnownSeriesLists } from "../src/series-lists/known-series-lists.ts";
import type { CallOptions, Servers, SlotBatch } from "../src/servers/servers.ts";
import { condense } from "../src/write/condense.ts";
import { resolveScript } from "../src/write/scripts.ts";
import { cut, FickleLink } from "./support/fickle-link.ts";
import { createRandom } from "./support/random.ts";
import { useStandalone } from "./support/standalone.ts";

const hostId = "h";
const seed = Number(process.env.SEED ?? 1);
const runs = seededCount(6, 60);
const steps = 60;
const openMs = new HostBuckets(hostId, blockMs).startOf(Date.now());

const server = useStandalone();
let prefixes = 0;

async function open(prefix: string, bucketMs = blockMs, connectionsPerNode = 1): Promise<RedisStore> {
  const store = new RedisStore({
    servers: { ...server.options, connectionsPerNode },
    now: () => openMs + 1,
    options: { prefix, bucketMs },
  });
  await store.open();
  onTestFinished(() => store.close());
  return store;
}

function report(offsetMs: number, values: Record<string, number>): Fragment {
  const samples = Object.entries(values).map(([name, value]) => ({
    name,
    labels: [],
    kind: Kind.gauge,
    value,
    flags: 0,
  }));
  return fragmentFromSamples(hostId, openMs + offsetMs, samples);
}

/** A timestamp and a value encoded as one number, so that the newer sample is the greater. */
type Point = number;
const pointOf = (offsetMs: number, value: number): Point => offsetMs * 1_000 + value;

/** The newest of each series, and when the host was last seen. */
type Newest = Map<string, Point>;

function raise(newest: Newest, name: string, point: Point): void {
  newest.set(name, Math.max(point, newest.get(name) ?? -1));
}

async function newestOf(store: RedisStore): Promise<Newest> {
  const newest: Newest = new Map();
  const [host] = await store.latest([hostId]);
  if (host === undefined) return newest;
  for (const { name, value, timestampMs } of host.samples)
    newest.set(name, pointOf(timestampMs - openMs, value));
  newest.set("last seen", host.lastSeenMs - openMs);
  return newest;
}

async function commandCount(name: string): Promise<number> {
  const stats = await server.redis.info("commandstats");
  return Number(new RegExp(`^cmdstat_${name}:calls=(\\d+)`, "m").exec(stats)?.[1] ?? 0);
}

/** Counts the scripts except those that log a change, of which each calls ZREM once. */
async function writeScriptCount(): Promise<number> {
  return (await commandCount("evalsha")) - (await commandCount("zrem"));
}

/** Makes the first batches that contain a string fail as if the link broke before they were executed. */
function cutOnce(store: RedisStore, way: "send" | "read", text: string): void {
  const servers = store.servers!;
  const pass = servers[way].bind(servers) as Servers["send"];
  let isCut = false;
  servers[way] = async (batches: readonly SlotBatch[], options?: CallOptions) => {
    if (isCut || !batches.some(({ commands }) => Buffer.from(commands).includes(text)))
      return pass(batches, options) as Promise<never>;
    isCut = true;
    return batches.map(() => ({ error: cut() }));
  };
}

it("never goes back, whatever links are cut and commands are late, beside other writers, condensing and packing (R19)", async () => {
  let plain = 0;
  for (let run = 0; run < runs; run++) {
    const random = createRandom(seed + run);
    const choose = (count: number): number => Math.floor(random() * count);
    const prefix = `n${prefixes++}`;
    const stores = [await open(prefix, choose(2) === 0 ? 1 : blockMs), await open(prefix)];
    const reader = await open(prefix);
    const links = stores.map((store) => new FickleLink(store.servers!, random));
    const acknowledged: Newest = new Map();
    const written: Newest = new Map();
    const read = new Set<number>();
    let seen: Newest = new Map();
    const note = (newest: Newest, values: Record<string, number>, offsetMs: number): void => {
      for (const [name, value] of Object.entries(values)) raise(newest, name, pointOf(offsetMs, value));
      raise(newest, "last seen", offsetMs);
    };
    const write = async (store: RedisStore, step: number): Promise<void> => {
      const reports = Array.from({ length: 1 + choose(3) }, () => {
        const offsetMs = step * 2 + choose(12);
        const names = [["a"], ["a", "b"], ["b", "c"]][choose(3)]!;
        return { offsetMs, values: Object.fromEntries(names.map((name) => [name, choose(3)])) };
      });
      for (const { values, offsetMs } of reports) note(written, values, offsetMs);
      const fates: readonly WriteFate[] = await store.write(
        reports.map(({ offsetMs, values }) => report(offsetMs, values)),
      );
      for (const [i, { status }] of fates.entries()) {
        if (status !== "stored") continue;
        note(acknowledged, reports[i]!.values, reports[i]!.offsetMs);
        read.add(openMs + reports[i]!.offsetMs);
      }
    };
    const expectForward = async (): Promise<void> => {
      const before = new Map(acknowledged);
      const now = await newestOf(reader);
      for (const floor of [before, seen])
        for (const [name, point] of floor) expect(now.get(name), name).toBeGreaterThanOrEqual(point);
      for (const [name, point] of now) expect(point, name).toBeLessThanOrEqual(written.get(name)!);
      seen = now;
    };
    try {
      for (let step = 0; step < steps; step++) {
        const place = choose(4) === 0 ? 1 : 0;
        const writes = Array.from({ length: 1 + choose(2) }, () => write(stores[place]!, step));
        if (choose(4) === 0) writes.push(write(stores[1 - place]!, step));
        await Promise.all(writes);
        if (choose(3) === 0) await links[choose(2)]!.deliverOne();
        if (choose(8) === 0)
          await condense(
            { servers: reader.servers!, keys: new KeySpace(prefix), seriesLists: new KnownSeriesLists() },
            hostId,
          );
        // The writers' clocks are behind, so the packer sees their open block as closed.
        if (choose(16) === 0) await reader.pack(openMs + blockMs);
        await expectForward();
      }
      for (const link of links) while (await link.deliverOne()) await expectForward();
      const found = new Set<number>();
      for await (const { columns } of reader.read({ hostId, startMs: 0, endMs: 8e15 }))
        for (const { timestampsMs } of columns) for (const instant of timestampsMs) found.add(instant);
      expect([...read].filter((instant) => !found.has(instant))).toEqual([]);
      // The bound allows for three series lists, two writers, late reports, and conflicting reports of one timestamp.
      expect(await server.redis.hlen(`${prefix}:hosts:{${hostId}}`)).toBeLessThan(60);
    } catch (cause) {
      throw new Error(`with seed ${seed + run}`, { cause });
    }
    plain += links.reduce((sum, { plainUnits }) => sum + plainUnits, 0);
    for (const store of [...stores, reader]) await store.close();
  }
  expect(plain).toBeGreaterThan(runs * 5);
});

it.each([blockMs, 1])(
  "writes plain commands to the open block of a host that it knows, in any number of reports, by buckets of %i ms",
  async (bucketMs) => {
    const prefix = `n${prefixes++}`;
    const store = await open(prefix, bucketMs);
    await store.write([report(0, { a: 1 })]);
    const before = await writeScriptCount();
    for (let i = 1; i <= 10; i++) await store.write([report(i, { a: i })]);
    const sets = await commandCount("hset");
    const fates = await store.write(Array.from({ length: 10 }, (_, i) => report(20 + i, { a: i })));
    expect(fates.every(({ status }) => status === "stored")).toBe(true);
    expect(await writeScriptCount()).toBe(before);
    // One for each bucket, and one for the newest value of all.
    expect((await commandCount("hset")) - sets).toBe(bucketMs === 1 ? 11 : 2);
    expect(await newestOf(store)).toEqual(
      new Map([
        ["a", pointOf(29, 9)],
        ["last seen", 29],
      ]),
    );
    const keys = await server.redis.keys(`${prefix}:metrics:*`);
    expect(keys.length).toBe(bucketMs === 1 ? 21 : 1);
    expect(await server.redis.zcard(`${prefix}:index:metrics:{${hostId}}`)).toBe(keys.length);
    const expiries = await Promise.all(keys.map((key) => server.redis.pexpiretime(key)));
    // The first bucket holds the latest pointers, so it lasts as long as the block.
    expect(Math.max(...expiries)).toBe(openMs + blockMs + 7 * 24 * 3_600_000);
    expect(Math.min(...expiries)).toBeGreaterThan(openMs + 7 * 24 * 3_600_000);
  },
);

it.each([blockMs, 1])(
  "needs no script for hosts that have much to catch up on, in any order and over several links, by buckets of %i ms",
  async (bucketMs) => {
    const store = await open(`n${prefixes++}`, bucketMs, 3);
    const reports = (offsetsMs: readonly number[]): Fragment[] =>
      offsetsMs.flatMap((offsetMs) =>
        Array.from({ length: 200 }, (_, i) => ({
          ...report(offsetMs, { a: offsetMs }),
          hostId: `host-${i}`,
        })),
      );
    await store.write(reports([0]));
    const before = await writeScriptCount();
    await store.write(reports([1, 2, 3]));
    expect(await writeScriptCount()).toBe(before);
  },
);

it("needs no script for a host that is written to by many at once: one waits for the other", async () => {
  const prefix = `n${prefixes++}`;
  const store = await open(prefix);
  await store.write([report(0, { a: 0 })]);
  const before = await writeScriptCount();
  const fates = await Promise.all(
    Array.from({ length: 50 }, (_, i) => store.write([report(1 + i, { a: i })])),
  );
  expect(fates.flat().every(({ status }) => status === "stored")).toBe(true);
  expect(await writeScriptCount()).toBe(before);
  expect(await newestOf(store)).toContainEqual(["a", pointOf(50, 49)]);
});

it("does not acknowledge a report whose host Redis refused to register", async () => {
  const prefix = `n${prefixes++}`;
  const store = await open(prefix);
  const registry = `${prefix}:hosts:index:{${registryPartition(hostId)}}`;
  await server.redis.set(registry, "text");
  const [refused] = await store.write([report(0, { a: 1 })]);
  expect(refused).toMatchObject({ status: "retry", reason: expect.stringContaining("WRONGTYPE") });
  await server.redis.del(registry);
  await store.write([report(0, { a: 1 })]);
  expect(await newestOf(store)).toContainEqual(["a", pointOf(0, 1)]);
});

it("writes what many hosts report by one command each, and tells of each what became of it", async () => {
  const prefix = `n${prefixes++}`;
  const store = await open(prefix);
  const reports = (offsetMs: number): Fragment[] =>
    Array.from({ length: 300 }, (_, i) => ({ ...report(offsetMs, { a: i }), hostId: `host-${i}` }));
  const bucketOf = (id: string): string =>
    `${prefix}:metrics:{${id}}:${new HostBuckets(id, blockMs).startOf(openMs)}`;
  await store.write(reports(0));
  const [sets, scripts] = [await commandCount("hset"), await writeScriptCount()];
  await server.redis.del(bucketOf("host-7"));
  await server.redis.set(bucketOf("host-8"), "text");
  const fates = await store.write(reports(1));
  expect(fates.flatMap(({ status }, i) => (status === "stored" ? [] : [i]))).toEqual([8]);
  expect(fates[8]).toMatchObject({ status: "retry", reason: expect.stringContaining("WRONGTYPE") });
  // The bucket of one was gone: the reply showed it, the script restored all of it, and the host was registered.
  expect((await writeScriptCount()) - scripts).toBe(2);
  expect((await commandCount("hset")) - sets).toBeLessThan(310);
});

it("keeps few fields for each series list, however often a store is opened again", async () => {
  const prefix = `n${prefixes++}`;
  for (let i = 0; i < 20; i++) {
    const store = await open(prefix);
    await store.write([report(2 * i, { a: i }), report(2 * i, { b: i })]);
    await store.write([report(2 * i + 1, { a: i }), report(2 * i + 1, { b: i })]);
    await store.close();
  }
  // The hash has the version and, for each of two series lists, the pointers of the last writer and four others.
  expect(await server.redis.hlen(`${prefix}:hosts:{${hostId}}`)).toBeLessThanOrEqual(1 + 2 * 5);
});

it("acknowledges nothing as long as series are missing that another store has trimmed, a repeat neither", async () => {
  const prefix = `n${prefixes++}`;
  const [writer, trimmer] = [await open(prefix), await open(prefix)];
  await writer.write([report(0, { a: 1 }), report(2_000, { b: 1 })]);
  for (const fragment of [report(2, { a: 2 }), report(2, { a: 2 }), report(3, { a: 2 })]) {
    expect(await writer.write([fragment])).toMatchObject([{ status: "stored" }]);
    expect(await server.redis.hlen(`${prefix}:series:{${hostId}}`)).toBe(2);
    // The block is not over, so that the data stays.
    expect(await trimmer.trim(openMs + 1_000)).toMatchObject({ seriesRemoved: 1, hostsRemoved: 0 });
  }
});

it.each([blockMs, 1])(
  "has newest values outlive their block, packed or not, for which writers may be late, with buckets of %i ms",
  async (bucketMs) => {
    const prefix = `n${prefixes++}`;
    const store = await open(prefix, bucketMs);
    const expectNewest = async (value: number, offsetMs: number): Promise<void> => {
      expect(await newestOf(store)).toEqual(
        new Map([
          ["a", pointOf(offsetMs, value)],
          ["last seen", offsetMs],
        ]),
      );
    };
    // A chunk of one report is no smaller than the report, but a chunk of a hundred is.
    for (const [count, isPacked] of [
      [1, false],
      [100, true],
    ] as const) {
      const reports = Array.from({ length: count }, (_, i) => report(10 * count + i, { a: i }));
      for (const fragment of reports) await store.write([fragment]);
      expect((await store.pack(openMs + blockMs)).blocks).toBe(isPacked ? 1 : 0);
      await expectNewest(count - 1, 11 * count - 1);
    }
    expect(await server.redis.keys(`${prefix}:metrics:*`)).toEqual([]);
    // By the writer's clock the block is still open.
    await store.write([report(2_000, { a: 7 })]);
    await expectNewest(7, 2_000);
  },
);

it("has the newest value of each of very many lists of series, which take the server no longer than few", async () => {
  const prefix = `n${prefixes++}`;
  const store = await open(prefix);
  const fates = await store.write(Array.from({ length: 300 }, (_, i) => report(i, { [`s${i}`]: i })));
  expect(fates.every(({ status }) => status === "stored")).toBe(true);
  expect((await store.latest([hostId]))[0]?.samples).toHaveLength(300);
  const before = await commandCount("hkeys");
  await store.pack(openMs + blockMs);
  // HKEYS must not be called once for each report.
  expect((await commandCount("hkeys")) - before).toBeLessThan(10);
  expect((await store.latest([hostId]))[0]?.samples).toHaveLength(300);
});

it("settles a block later when it could not at first", async () => {
  const prefix = `n${prefixes++}`;
  const store = await open(prefix);
  await store.write([report(1, { a: 1 })]);
  cutOnce(store, "send", resolveScript.sha);
  await expect(store.pack(openMs + blockMs)).rejects.toThrow("the link was cut");
  await store.pack(openMs + blockMs);
  await server.redis.del(`${prefix}:metrics:{${hostId}}:${openMs}`);
  expect(await newestOf(store)).toEqual(
    new Map([
      ["a", pointOf(1, 1)],
      ["last seen", 1],
    ]),
  );
});

it("takes the beginning of a block that expired unsettled for the time when a host was last seen", async () => {
  const prefix = `n${prefixes++}`;
  const store = await open(prefix);
  await store.write([report(1, { a: 1 })]);
  await server.redis.del(`${prefix}:metrics:{${hostId}}:${openMs}`);
  const [host] = await store.hosts({ limit: 1 });
  expect(host?.lastSeenMs).toBe(openMs);
});

it("takes and answers at once what a host sends as a report for each series", async () => {
  const store = await open(`n${prefixes++}`);
  const count = 10_000;
  const before = process.cpuUsage();
  const fates = await store.write(Array.from({ length: count }, (_, i) => report(1, { [`m${i}`]: i })));
  expect(fates.every(({ status }) => status === "stored")).toBe(true);
  for (const _look of [1, 2]) expect((await newestOf(store)).size).toBe(count + 1);
  const { user, system } = process.cpuUsage(before);
  // This takes a second or two of CPU time. It would take minutes if the cost were quadratic in the number of reports.
  expect(user + system).toBeLessThan(15_000_000);
});

it("keeps when a host was last seen, though that report had no samples, when others are condensed or trimmed", async () => {
  const prefix = `n${prefixes++}`;
  const store = await open(prefix);
  await store.write([report(1, { a: 1 }), report(2_000, {})]);
  await condense(
    { servers: store.servers!, keys: new KeySpace(prefix), seriesLists: new KnownSeriesLists() },
    hostId,
  );
  expect(await newestOf(store)).toContainEqual(["last seen", 2_000]);
  expect(await store.trim(openMs + 1_000)).toMatchObject({ seriesRemoved: 1, hostsRemoved: 0 });
});

it("never has the expiry of an hour's bucket go back, when another store has a key for each instant", async () => {
  const prefix = `n${prefixes++}`;
  const [hours, instants] = [await open(prefix), await open(prefix, 1)];
  await hours.write([report(3_500_000, { a: 1 })]);
  const key = `${prefix}:metrics:{${hostId}}:${openMs}`;
  const before = await server.redis.pexpiretime(key);
  await instants.write([report(1, { b: 1 })]);
  expect(await server.redis.pexpiretime(key)).toBe(before);
});

it("has writers give versions that no other gives: what was cut off is noticed", async () => {
  const prefix = `n${prefixes++}`;
  const [one, other] = [await open(prefix), await open(prefix)];
  await one.write([report(1, { a: 1 })]);
  await other.write([report(1, { b: 1 })]);
  cutOnce(one, "send", "EVALSHA");
  const fates = await Promise.all([one.write([report(2, { c: 1 })]), one.write([report(3, { c: 2 })])]);
  expect(fates.map(([fate]) => fate?.status)).toEqual(["retry", "stored"]);
  expect(await server.redis.hlen(`${prefix}:series:{${hostId}}`)).toBe(3);
});

it("lists hosts that it has heard of and could not read at first", async () => {
  const prefix = `n${prefixes++}`;
  await (await open(prefix)).write([report(1, { a: 1 })]);
  const reader = await open(prefix);
  cutOnce(reader, "read", "HGETALL");
  await expect(reader.hosts({ limit: 10 })).rejects.toThrow("the link was cut");
  expect(await reader.hosts({ limit: 10 })).toHaveLength(1);
});

it("lists hosts by matchers without reading the newest values of the others", async () => {
  const store = await open(`n${prefixes++}`);
  const names = ["a", "b", "a", "b", "b", "a"];
  await store.write(names.map((name, i) => ({ ...report(i, { [name]: 1 }), hostId: `h${i}` })));
  const idsOf = async (value: string, page: { limit: number; after?: string }) => {
    const hosts = await store.hosts({ ...page, matchers: [{ label: "__name__", type: "=", value }] });
    return hosts.map((host) => host.hostId);
  };
  expect(await idsOf("a", { limit: 2 })).toEqual(["h0", "h2"]);
  expect(await idsOf("a", { limit: 2, after: "h2" })).toEqual(["h5"]);
  const reads = await commandCount("hgetall");
  expect(await idsOf("c", { limit: 10 })).toEqual([]);
  expect(await commandCount("hgetall")).toBe(reads);
});

it("says what is wrong when a key is of another type", async () => {
  const prefix = `n${prefixes++}`;
  const store = await open(prefix);
  await store.write([report(0, { a: 1 })]);
  const bucket = `${prefix}:metrics:{${hostId}}:${openMs}`;
  await server.redis.set(bucket, "text");
  const [fate] = await store.write([report(1, { a: 2 })]);
  expect(fate).toMatchObject({ status: "retry", reason: expect.stringContaining("WRONGTYPE") });
  await server.redis.del(bucket);
  expect((await store.write([report(1, { a: 2 })]))[0]?.status).toBe("stored");
});
