import {
  blockStart,
  encodeChunk,
  type Fragment,
  fragmentFromSamples,
  type HostRuns,
  type Sample,
  seriesKey,
} from "@mon/store";
import { selectByHost } from "@mon/store/internal";
import { Merger } from "@mon/store-engine/internal";
import { Level } from "level";
import { expect, it, vi } from "vitest";
import { createRandom } from "../../../tools/bench/random.ts";
import { LevelDatabase } from "../src/database/level-database.ts";
import { collect, report } from "./contents.ts";
import { flushAll, openChunkStore, openStore, t0, temporaryDirectory } from "./directory.ts";

const hourMs = 3_600_000;
const range = { startMs: t0 + 600_000, endMs: t0 + 5 * hourMs };

/** Hosts with five hours, of which the last is in memory. */
async function storeOfHosts(count: number, open = openStore) {
  const store = await open(await temporaryDirectory());
  for (let i = 0; i < 20; i++) {
    const hosts = Array.from({ length: count }, (_, host) => `h${String(host).padStart(3, "0")}`);
    await store.write(hosts.map((host, n) => report(host, t0 + i * (hourMs / 4) + n, { a: i, b: n, c: 1 })));
    if (i === 9 || i === 13) await store.pack(Number.POSITIVE_INFINITY);
  }
  return store;
}

function plain(hosts: readonly HostRuns[]) {
  return hosts.map(({ hostId, runs, missing }) => ({
    hostId,
    missing,
    runs: runs.map(({ series, timestampsMs, values }) => [series.name, [...timestampsMs], [...values]]),
  }));
}

const layouts = [
  ["segments", openStore],
  ["chunks", openChunkStore],
] as const;

it.each(layouts)("selects samples of many hosts from %s, as reads of each give them", async (_, open) => {
  const store = await storeOfHosts(40, open);
  const selector = { range, matchers: [{ label: "__name__", type: "=~", value: "a|b" } as const] };
  const selected = plain(await collect(store.select(selector)));
  expect(selected).toEqual(plain(await collect(selectByHost(store, selector))));
  expect(selected.map(({ runs }) => runs.length)).toEqual(Array(40).fill(2));
});

it.each(layouts)("selects samples of few hosts among many from %s", async (_, open) => {
  const store = await storeOfHosts(40, open);
  const matchers = [{ label: "__host__", type: "=", value: "h007" } as const];
  const [host, ...others] = plain(await collect(store.select({ range, matchers })));
  expect(others).toEqual([]);
  expect(host).toMatchObject({
    hostId: "h007",
    runs: [["a"], ["b"], ["c"]].map(([name]) => [name, expect.anything(), expect.anything()]),
  });
});

it("ends a selection with the signal's reason", async () => {
  const store = await storeOfHosts(3);
  const end = new AbortController();
  const selection = store.select({ range, signal: end.signal });
  await selection.next();
  end.abort(new Error("no longer wanted"));
  await expect(collect(selection)).rejects.toThrow("no longer wanted");
});

/** By host and series key: the kind, timestamps and the bits of values. */
function bitsOf(hosts: readonly HostRuns[]) {
  return hosts.map(({ hostId, runs, missing }) => ({
    hostId,
    missing,
    runs: Object.fromEntries(
      runs.map(({ series, timestampsMs, values }) => [
        seriesKey(series),
        `${series.kind} ${timestampsMs.join()} ${new BigUint64Array(values.slice().buffer).join()}`,
      ]),
    ),
  }));
}

/** One scrape of a source with many series, cut into fragments anywhere, some of which disagree. */
function scrape(random: () => number, timestampMs: number): Fragment[] {
  const pick = (count: number): number => Math.floor(count * random());
  const parts: Sample[][] = Array.from({ length: 1 + pick(5) }, () => []);
  for (let i = 0; i < 60; i++) {
    const series = { name: `m${i % 3}`, labels: [{ name: "pod", value: `pöd"${i}` }] };
    for (const part of new Set([pick(parts.length), pick(40)])) {
      const value = [0, -0, Number.NaN, i, pick(1_000) / 8][pick(5)]!;
      const nan = Number.isNaN(value) && { nan: { high: 0x7ff0_0000, low: 1 + pick(2) } };
      parts[part]?.push({ ...series, kind: pick(60) === 0 ? 1 : 2, value, ...nan, flags: pick(2) });
    }
  }
  return parts
    .filter(({ length }) => length > 0)
    .map((part) => fragmentFromSamples("source", timestampMs, part));
}

it.each(layouts)(
  "selects from %s what a read gives, bit for bit, when all fragments differ",
  async (_, open) => {
    const seed = Number(process.env.SEED ?? 1);
    const random = createRandom(seed);
    const store = await open(await temporaryDirectory());
    for (let i = 0; i < 20; i++) {
      // Some come late, and days lie between some.
      const timestampMs = t0 + Math.floor(20 * random()) * (hourMs / 4) + (i % 7 === 0 ? 50 * hourMs : 0);
      await store.write(scrape(random, timestampMs));
      if (i % 6 === 5) await flushAll(store);
      if (i === 8) await store.pack(t0 + 2 * hourMs);
    }
    for (const matchers of [
      [{ label: "__name__", type: "=", value: "m1" }],
      [{ label: "pod", type: "=~", value: ".*[12]" }],
    ] as const) {
      for (const wanted of [range, { startMs: 0, endMs: Number.MAX_SAFE_INTEGER }]) {
        const selector = { range: wanted, matchers };
        const selected = bitsOf(await collect(store.select(selector)));
        expect(selected, `SEED=${seed}`).toEqual(bitsOf(await collect(selectByHost(store, selector))));
        expect(Object.keys(selected[0]!.runs).length).toBeGreaterThan(10);
      }
    }
  },
);

it("decodes hosts into the memory of those that were released", async () => {
  const store = await storeOfHosts(120);
  const [lent, buffers] = [[] as ReturnType<typeof bitsOf>, new Set<ArrayBufferLike>()];
  let releases = 0;
  for await (const host of store.select({ range })) {
    lent.push(...bitsOf([host]));
    // Small hosts are decoded together, and only the last of them has `release`.
    if (releases > 0) for (const { values } of host.runs) buffers.add(values.buffer);
    if (host.release !== undefined) releases++;
    host.release?.();
  }
  expect(lent).toEqual(bitsOf(await collect(store.select({ range }))));
  expect([lent.length, buffers.size]).toEqual([120, 1]);
});

it("ignores a release after the next host has been requested", async () => {
  const store = await storeOfHosts(30);
  const kept: HostRuns[] = [];
  for await (const host of store.select({ range })) {
    kept.at(-1)?.release?.();
    kept.push(host);
  }
  expect(bitsOf(kept)).toEqual(bitsOf(await collect(store.select({ range }))));
});

it.each([
  ["segments", openStore, ["h1 flushed", "h2 in-memory"]],
  ["chunks", openChunkStore, undefined],
] as const)("names the targets of a selection from %s only if it knows all", async (_, open, expected) => {
  const directory = await temporaryDirectory();
  let store = await open(directory);
  const write = (hostId: string, name: string, instance: string, atMs: number) =>
    store.write([
      fragmentFromSamples(hostId, atMs, [
        { name, labels: [{ name: "instance", value: instance }], value: 1 },
      ]),
    ]);
  await write("h1", "a", "flushed", t0 + hourMs);
  await write("h1", "b", "other-metric", t0 + hourMs);
  await store.pack(Number.POSITIVE_INFINITY);
  // After a restart, the store does not know which hosts have chunks.
  await store.close();
  store = await open(directory);
  await write("h2", "a", "in-memory", t0 + 4 * hourMs);
  await write("h2", "b", "other-metric", t0 + 4 * hourMs);
  const hosts = await collect(
    store.select({ range, matchers: [{ label: "__name__", type: "=", value: "a" }] }),
  );
  expect(
    hosts.map(({ targets }) => targets?.map(({ hostId, labels }) => `${hostId} ${labels[0]!.value}`)),
  ).toEqual([expected, undefined]);
});

it("names a damaged chunk in a selection, and gives all others (P5)", async () => {
  const directory = await temporaryDirectory();
  const hostIds = Array.from({ length: 20 }, (_, i) => `h${10 + i}`);
  const written = await openChunkStore(directory);
  for (const atMs of [t0, t0 + 2 * hourMs])
    await written.write(hostIds.map((hostId) => report(hostId, atMs, { a: 1 })));
  await written.pack(t0 + 5 * hourMs);
  await written.close();
  const level = new Level<Buffer, Buffer>(directory, { keyEncoding: "buffer", valueEncoding: "buffer" });
  const chunks = await level.iterator({ gte: Buffer.from("k"), lt: Buffer.from("l") }).all();
  const [key, value] = chunks.find(([name]) => name.includes("h17\0"))!;
  await level.put(key, value.fill(0, 0, 4));
  await level.close();
  const store = await openStore(directory);
  for (const asked of [hostIds, ["h17"]]) {
    const hosts = plain(await collect(store.select({ range: { ...range, startMs: t0 }, hostIds: asked })));
    expect(hosts.flatMap(({ missing }) => missing)).toEqual([expect.stringMatching(/^a chunk of h17 from /)]);
    expect(hosts.map(({ runs }) => runs[0]![2])).toEqual(
      asked.map((hostId) => (hostId === "h17" ? [1] : [1, 1])),
    );
  }
});

it("lists the targets that have series in a range, from segments and from the head", async () => {
  const store = await openStore(await temporaryDirectory());
  const scrape = (hostId: string, instance: string, hour: number, name = "up") =>
    fragmentFromSamples(hostId, t0 + hour * hourMs, [
      { name, labels: [{ name: "instance", value: instance }], kind: 0, value: 1, flags: 0 },
    ]);
  await store.write([scrape("a", "a:1", 1), scrape("b", "b:1", 1), scrape("b", "b:early", -3)]);
  await flushAll(store);
  await store.write([scrape("b", "b:2", 2), scrape("b", "b:late", 9), scrape("c", "c:1", 2, "other")]);
  await store.write([report("d", t0 + hourMs, { up: 1 })]);
  const matchers = [{ label: "__name__", type: "=", value: "up" } as const];
  const targets = await store.targets({ range, matchers });
  expect(targets?.map(({ hostId, labels }) => labels[0]?.value ?? hostId).sort()).toEqual([
    "a:1",
    "b:1",
    "b:2",
    "d",
  ]);
});

it("gives no targets while LevelDB has chunks, which no index covers", async () => {
  const directory = await temporaryDirectory();
  await (await storeOfHosts(2, () => openChunkStore(directory))).close();
  const store = await openChunkStore(directory);
  expect(await store.targets({ range })).toBeUndefined();
});

it("selects more extents than one batch has, where a host spans two batches", async () => {
  const store = await openStore(await temporaryDirectory(), { options: { cacheBytes: 0 } });
  const values = (host: number) => Array.from({ length: 1_000 }, (_, i) => 1_000 * host + i);
  const hosts = Array.from({ length: 40 }, (_, host) => 10 + host);
  // Neighbouring series have different timestamps, so the second batch has to decode the host's time sets again.
  const reportOf = (host: number, parity: number) => {
    const own = values(host).filter((value) => value % 2 === parity);
    const metrics = own.map((value) => [`m${1_000 + (value % 1_000)}`, value]);
    return report(`h${host}`, t0 + hourMs + parity, Object.fromEntries(metrics));
  };
  await store.write(hosts.flatMap((host) => [reportOf(host, 0), reportOf(host, 1)]));
  await flushAll(store);
  const found = await collect(store.select({ range }));
  expect(found.map(({ hostId, runs }) => [hostId, runs.flatMap((run) => [...run.values])])).toEqual(
    hosts.map((host) => [`h${host}`, values(host)]),
  );
});

it("splits a large host into results of whole series, whose memory can be released", async () => {
  const store = await openStore(await temporaryDirectory());
  const values = (at: number) =>
    Object.fromEntries(Array.from({ length: 1_500 }, (_, i) => [`m${i}`, at + i]));
  await store.write(Array.from({ length: 400 }, (_, i) => report("h", t0 + hourMs + i, values(i))));
  await flushAll(store);
  const results: ReturnType<typeof bitsOf> = [];
  for await (const result of store.select({ range, splitsHosts: true })) {
    results.push(...bitsOf([result]));
    result.release!();
  }
  const [whole, ...others] = bitsOf(await collect(store.select({ range })));
  expect([results.length > 1, others]).toEqual([true, []]);
  expect(results.flatMap(({ runs }) => Object.entries(runs))).toEqual(Object.entries(whole!.runs));
});

it("looks for a received chunk only in selections of its host and hour", async () => {
  const store = await storeOfHosts(3);
  const blockStartMs = blockStart("h001", t0 + 2 * hourMs);
  const column = {
    timestampsMs: Float64Array.of(blockStartMs),
    values: Float64Array.of(77),
    flags: Uint32Array.of(1),
  };
  const {
    idHigh,
    idLow,
    joined: bytes,
  } = encodeChunk(["a", "new"].map((name) => ({ ...column, series: { name, labels: [], kind: 1 } })));
  // The conversion of the chunk never starts.
  using _ = vi.spyOn(Merger.prototype, "import").mockImplementation(function (this: Merger, write) {
    this.hasChunks = true;
    return write();
  });
  await store.addPieces({ hostId: "h001", blockStartMs }, [
    { kind: "packed", timestampMs: blockStartMs, idHigh, idLow, bytes },
  ]);
  using snapshots = vi.spyOn(LevelDatabase.prototype, "snapshot");
  await collect(store.select({ range, hostIds: ["h000", "h002"] }));
  await collect(store.select({ range, matchers: [{ label: "__host__", type: "!=", value: "h001" }] }));
  await collect(store.select({ range: { ...range, startMs: blockStartMs + hourMs } }));
  expect(snapshots).not.toHaveBeenCalled();

  const hosts = await collect(store.select({ range, withFlags: true }));
  expect(bitsOf(hosts)).toEqual(bitsOf(await collect(selectByHost(store, { range }))));
  expect(hosts.map(({ runs }) => runs.filter(({ flags }) => flags?.includes(1)).length)).toEqual([0, 2, 0]);
  for (const targets of [hosts[0]!.targets, await store.targets({ range })])
    expect(new Set(targets?.map(({ hostId }) => hostId))).toEqual(new Set(["h000", "h001", "h002"]));
  const valuesOf = (results: HostRuns[]) =>
    results.flatMap(({ runs }) => runs.flatMap((run) => [...run.values])).sort();
  expect(valuesOf(await collect(store.select({ range, openSeriesMax: 2 })))).toEqual(valuesOf(hosts));
});
