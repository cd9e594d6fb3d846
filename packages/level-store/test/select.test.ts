import {
  Chunk,
  encodeChunk,
  type Fragment,
  fragmentFromSamples,
  type HostRuns,
  joinChunk,
  type Sample,
  selectByHost,
  seriesKey,
} from "@mon/store";
import { Level } from "level";
import { expect, it, onTestFinished, vi } from "vitest";
import { createRandom } from "../../../tools/bench/random.ts";
import { WantedSeries } from "../src/chunks/wanted-series.ts";
import { collect, report } from "./contents.ts";
import { flushAll, openChunkStore, openStore, t0, temporaryDirectory } from "./directory.ts";

const hourMs = 3_600_000;
const range = { startMs: t0 + 600_000, endMs: t0 + 5 * hourMs };

/** Hosts with five hours, the first of them in chunks, and the last in memory. */
async function storeOfHosts(count: number, maxSliceSamples = 200_000) {
  const store = await openStore(await temporaryDirectory(), { options: { maxSliceSamples } });
  for (let i = 0; i < 20; i++) {
    const hosts = Array.from({ length: count }, (_, host) => `h${String(host).padStart(3, "0")}`);
    await store.write(hosts.map((host, n) => report(host, t0 + i * (hourMs / 4) + n, { a: i, b: n, c: 1 })));
    if (i === 12) await store.trim(t0 - hourMs);
    if (i === 13) await store.pack(t0 + 2 * hourMs);
  }
  return store;
}

function plain(hosts: readonly HostRuns[]) {
  return hosts.map(({ hostId, runs, missing }) => ({
    ...{ hostId, missing },
    runs: runs.map(({ series, timestampsMs, values }) => [series.name, [...timestampsMs], [...values]]),
  }));
}

it.each([
  ["at once", 200_000],
  ["in several scans, when they have more than may be held", 5],
])("selects samples of many hosts %s, as reads of each give them", async (_, maxSliceSamples) => {
  const store = await storeOfHosts(40, maxSliceSamples);
  const selector = { range, matchers: [{ label: "__name__", type: "=~", value: "a|b" } as const] };
  const selected = plain(await collect(store.select(selector)));
  expect(selected).toEqual(plain(await collect(selectByHost(store, selector))));
  expect(selected.map(({ runs }) => runs.length)).toEqual(Array(40).fill(2));
});

it("selects samples of few hosts among many", async () => {
  const store = await storeOfHosts(40);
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

/** By host and series key: the kind, instants and the bits of values. */
function bitsOf(hosts: readonly HostRuns[]) {
  return hosts.map(({ hostId, runs, missing }) => ({
    ...{ hostId, missing },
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

it.each([
  ["by a scan", 0],
  ["by looking up its blocks", 20],
])("selects of a source whose fragments all differ %s what a read gives, bit for bit", async (_, others) => {
  const seed = Number(process.env.SEED ?? 1);
  const random = createRandom(seed);
  const store = await openStore(await temporaryDirectory());
  await store.write(Array.from({ length: others }, (_, i) => report(`h${i}`, t0, { a: i })));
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
});

it("names a series once to the thread that reads, and reads equal lists of series once", () => {
  const wanted = new WantedSeries([{ label: "__name__", type: "=", value: "m1" }]);
  const visits = vi.spyOn(Chunk.prototype, "visitSeries");
  onTestFinished(() => visits.mockRestore());
  for (let i = 0; i < 12; i++) {
    const columns = Array.from({ length: 30 + (i % 2) }, (_, pod) => ({
      series: { name: `m${pod % 3}`, labels: [{ name: "pod", value: `${pod}` }], kind: 1 as const },
      ...{ timestampsMs: Float64Array.of(t0 + i), values: Float64Array.of(i), flags: new Uint32Array(1) },
    }));
    expect(wanted.inChunk(Chunk.parseLazily(joinChunk(encodeChunk(columns))))).toHaveLength(10);
    expect(wanted.takeNew()).toHaveLength(i === 0 ? 10 : 0);
  }
  expect(visits).toHaveBeenCalledTimes(2);
});

it("names a damaged chunk in a selection, whether it scans or looks up, and gives all others (P5)", async () => {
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
