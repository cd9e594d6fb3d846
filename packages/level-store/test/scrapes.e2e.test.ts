import { cp, mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import {
  type Fragment,
  fragmentFromSamples,
  MemoryStore,
  type MetricStore,
  type SampleInput,
  selectSamples,
  seriesKey,
} from "@mon/store";
import { SeriesDictionary } from "@mon/store/internal";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { createRandom } from "../../../tools/bench/random.ts";
import { collect, contentsOf, readAll } from "./contents.ts";
import { copyOf, flushAll, openStore, t0, temporaryDirectory } from "./directory.ts";

const hourMs = 3_600_000;
const stale = { value: Number.NaN, nan: { high: 0x7ff00000, low: 2 } };

function sample(hostId: string, series: number, value: number): SampleInput {
  // Their lengths are around 128 bytes, where a value makes a sample's length take another byte.
  const labels = { cpu: "c".repeat(60 + (series % 30)), instance: `${hostId}:9100` };
  return { name: `node_${Math.floor(series / 7)}_total`, labels, value };
}

function scrape(hostId: string, timestampMs: number, count: number, value = 1): Fragment {
  const samples = Array.from({ length: count }, (_, series) => sample(hostId, series, series * value));
  return fragmentFromSamples(hostId, timestampMs, samples);
}

/** A scrape as Prometheus sends it: in pieces, each with any of its series. */
function piecesOf(hostId: string, timestampMs: number, first: number, random: () => number): Fragment[] {
  const samples = Array.from({ length: 40 }, (_, i) => ({
    ...sample(hostId, first + i, [0, -0, random(), i][Math.floor(4 * random())]!),
    ...(random() < 0.03 && stale),
    ...(random() < 0.03 && { flags: 1 }),
    ...(random() < 0.01 && { kind: "counter" as const }),
  }));
  return [...Map.groupBy(samples, () => Math.floor(3 * random())).values()].map((piece) =>
    fragmentFromSamples(hostId, timestampMs, piece),
  );
}

async function selected(store: MetricStore, startMs: number) {
  const matchers = [{ label: "__name__", type: "=~", value: "node_[1-4]_total" } as const];
  const hosts = await collect(
    selectSamples(store, { matchers, range: { startMs, endMs: t0 + 99 * hourMs } }),
  );
  return hosts
    .flatMap(({ hostId, runs }) =>
      runs.map(({ series, timestampsMs, values }) => {
        const bits = new BigUint64Array(values.slice().buffer);
        return `${hostId} ${seriesKey(series)} ${timestampsMs.join()} ${bits.join()}`;
      }),
    )
    .sort();
}

describe("series with a label instance", () => {
  it.each([1, 2, 3])("read back as from a store in memory, however they are cut (seed %i)", async (seed) => {
    const random = createRandom(seed);
    const hostIds = ["a", "b"];
    const model = new MemoryStore();
    await model.open();
    let directory = await temporaryDirectory();
    const deps = { options: { generationBytes: 20_000 } };
    let store = await openStore(directory, deps);
    for (let step = 0; step < 36; step++) {
      // Some come late, or for a timestamp that has values already. Series come and go.
      const atMs = t0 + (step - (random() < 0.2 ? Math.floor(3 * random()) : 0)) * (hourMs / 6);
      const fragments = hostIds.flatMap((hostId) => piecesOf(hostId, atMs, step >> 1, random));
      await Promise.all([store.write(fragments), model.write(fragments)]);
      if (step === 24) await Promise.all([store.trim(t0 + 2 * hourMs), model.trim(t0 + 2 * hourMs)]);
      if (random() < 0.1) await store.pack(atMs);
      if (random() < 0.15) {
        await store.close();
        directory = await copyOf(directory);
        store = await openStore(directory, deps);
      }
      if (step % 3 < 2) continue;
      expect(await contentsOf(store, hostIds)).toEqual(await contentsOf(model, hostIds));
      expect(await selected(store, atMs - hourMs / 2)).toEqual(await selected(model, atMs - hourMs / 2));
    }
    expect((await store.stats()).damage).toEqual([]);
  });

  it("are exported from the journal as the fragments that came, also when it has several buffers", async () => {
    const directory = await temporaryDirectory();
    const store = await openStore(directory);
    const scrapes = [0, 1, 2].map((value) => scrape("a", t0, 2_500, value));
    const fragments = Array.from({ length: 120 }, (_, i) => ({ ...scrapes[i % 3]!, timestampMs: t0 + i }));
    for (const fragment of fragments.slice(0, 110)) await store.write([fragment]);
    await store.close();
    const again = await openStore(directory);
    for (const fragment of fragments.slice(110)) await again.write([fragment]);
    await again.close();
    const last = await openStore(directory);
    const [partition] = await collect(last.partitions());
    const pieces = await collect(last.pieces(partition!));
    expect(pieces.map(({ bytes }) => bytes)).toEqual(fragments.map(({ bytes }) => bytes));
  });

  it("take eight bytes a sample in the journal, which grows to hold some scrapes of all", async () => {
    const store = await openStore(await temporaryDirectory(), { options: { generationBytes: 1_000 } });
    await store.write([scrape("a", t0, 1_000)]);
    const { headBytes } = await store.stats();
    for (let i = 1; i <= 10; i++) await store.write([scrape("a", t0 + i, 1_000, i % 2)]);
    const after = await store.stats();
    expect(after.generations).toBe(1);
    expect(after.headBytes - headBytes).toBeGreaterThan(80_000);
    expect(after.headBytes - headBytes).toBeLessThan(81_000);
  });

  it("are replayed by their slots, and are not defined again after a restart", async () => {
    const directory = await temporaryDirectory();
    const model = new MemoryStore();
    await model.open();
    const random = createRandom(5);
    let store = await openStore(directory);
    const write = (fragments: Fragment[]) => Promise.all([store.write(fragments), model.write(fragments)]);
    await write([scrape("web-1", t0, 1_000)]);
    for (let step = 1; step <= 20; step++) await write(piecesOf("web-1", t0 + step, step, random));
    for (let step = 21; step <= 40; step++) await write([scrape("web-1", t0 + step, 1_000, step)]);
    await store.close();

    const find = vi.spyOn(SeriesDictionary.prototype, "find");
    onTestFinished(() => find.mockRestore());
    store = await openStore(directory);
    expect(find.mock.calls.filter(([bytes]) => bytes.length > 50_000).length).toBeLessThan(4);
    expect(await store.latest(["web-1"])).toEqual(await model.latest(["web-1"]));
    const { headBytes } = await store.stats();
    await write([scrape("web-1", t0 + 41, 1_000, 41)]);
    // The values take 8,000 bytes, and the pieces have left some more runs.
    expect((await store.stats()).headBytes - headBytes).toBeLessThan(9_000);
    await store.close();
    store = await openStore(directory);
    expect(await selected(store, t0)).toEqual(await selected(model, t0));
  });

  it("take eight bytes a sample again soon after the sender has changed its number of shards", async () => {
    const store = await openStore(await temporaryDirectory());
    const model = new MemoryStore();
    await model.open();
    const bytesOfScrape = async (step: number, shards: number) => {
      const samples = Array.from({ length: 2_000 }, (_, series) => sample("web-1", series, step));
      const pieces = [...Map.groupBy(samples, (_, series) => series % shards).values()];
      const fragments = pieces.map((piece) => fragmentFromSamples("web-1", t0 + step, piece));
      const before = (await store.stats()).headBytes;
      await Promise.all([store.write(fragments), model.write(fragments)]);
      return (await store.stats()).headBytes - before;
    };
    await bytesOfScrape(0, 8);
    expect(await bytesOfScrape(1, 25)).toBeGreaterThan(19 * 2_000);
    for (let step = 2; step < 16; step++) await bytesOfScrape(step, 25);
    expect(await bytesOfScrape(16, 25)).toBeLessThan(10 * 2_000);
    expect(await selected(store, t0)).toEqual(await selected(model, t0));
    await flushAll(store);
    expect(await selected(store, t0)).toEqual(await selected(model, t0));
  });

  it("have room for samples in the journal, although long labels and a query's index take most of it", async () => {
    const store = await openStore(await temporaryDirectory(), { options: { generationBytes: 50_000 } });
    const samples = Array.from({ length: 1_000 }, (_, i) => ({
      name: "node_1_total",
      labels: { id: `${i}`.padEnd(4, "-").repeat(110), instance: "a:9100" },
      value: 1,
    }));
    const headBytes: number[] = [];
    for (let i = 0; i < 6; i++) {
      await store.write([fragmentFromSamples("a", t0 + i, samples)]);
      expect(await selected(store, t0)).toHaveLength(1_000);
      headBytes.push((await store.stats()).headBytes);
    }
    expect(headBytes[0]).toBeGreaterThan(440_000);
    expect(headBytes[5]! - headBytes[0]!).toBeGreaterThanOrEqual(40_000);
    expect(await store.stats()).toMatchObject({ generations: 1, segments: { count: 0 } });
  });

  it("are flushed in several chunks when they are very many", async () => {
    const store = await openStore(await temporaryDirectory());
    await store.write([scrape("a", t0, 9_000), scrape("a", t0 + 1, 100, 2)]);
    const before = await readAll(store, "a");
    await flushAll(store);
    expect(before.points).toHaveLength(9_100);
    expect(await readAll(store, "a")).toEqual(before);
  });

  it("are rejected in bytes that are not canonical, also when all of them are known", async () => {
    const store = await openStore(await temporaryDirectory());
    const [first, second] = [0, 1].map((i) => fragmentFromSamples("a", t0, [sample("a", i, 1)]).bytes);
    const of = (...parts: Uint8Array[]) => ({ ...scrape("a", t0 + 1, 2), bytes: Buffer.concat(parts) });
    const zero = Buffer.from(first!);
    const valueAt = zero.indexOf(0x11, 4) + 1;
    zero.fill(0, valueAt, valueAt + 8);
    const fates = await store.write([
      of(first!, second!),
      ...[of(second!, first!), of(first!, first!), of(zero), of(first!, second!.subarray(0, -1))],
    ]);
    expect(fates.map(({ status }) => status)).toEqual(["stored", ...Array(4).fill("rejected")]);
  });

  it("that were defined in a damaged record are named as missing, for all the time that they were written", async () => {
    const directory = await temporaryDirectory();
    const store = await openStore(directory);
    await store.write([scrape("a", t0, 10)]);
    await store.write([scrape("b", t0, 10)]);
    await store.write([scrape("a", t0 + hourMs, 10), scrape("b", t0 + hourMs, 10)]);
    await store.close();
    const file = join(directory, "journal", "0");
    const bytes = await readFile(file);
    bytes[bytes.indexOf("a:9100")]! ^= 1;
    await writeFile(file, bytes);
    for (let opened = 0; opened < 2; opened++) {
      const damaged = await openStore(directory);
      const later = { startMs: t0 + hourMs, endMs: t0 + hourMs };
      expect(await readAll(damaged, "a", later)).toEqual({
        points: [],
        missing: [expect.stringContaining("lost")],
      });
      expect((await readAll(damaged, "b")).points).toHaveLength(20);
      await damaged.close();
    }
  });

  it("take less than half of their text in the journal", async () => {
    const labels = { instance: "a:9100", job: "node_exporter", region: "eu-west-1" };
    const fragment = fragmentFromSamples(
      "a",
      t0,
      Array.from({ length: 1_000 }, (_, i) => ({ name: `node_${i}_total`, labels, value: 1 })),
    );
    const store = await openStore(await temporaryDirectory());
    await store.write([fragment]);
    expect((await store.stats()).headBytes).toBeLessThan(fragment.bytes.length / 2);
  });

  it.each([1, 2, 3])("keep their text, however much of it they share (seed %i)", async (seed) => {
    const random = createRandom(seed);
    const pick = (values: number[]) => values[Math.floor(values.length * random())]!;
    const text = (length: number) =>
      Array.from({ length }, () => (random() < 1 / length ? "y" : "x")).join("");
    const directory = await temporaryDirectory();
    const store = await openStore(directory);
    // The last host has so many similar series that the first one is too far back to be copied from.
    const fragments = [...Array(30).fill(40), 5_000].flatMap((count, host) => {
      const [name, first, last] = [0, 1, 2].map(() => pick([1, 20, 100, 127, 250, 300]));
      const samples = Array.from({ length: count }, (_, i) => ({
        name: count > 40 ? "n".repeat(80) : text(name!),
        labels: { instance: `${i}`, ...(count === 40 && { a: text(first!), z: text(last! + pick([0, 1])) }) },
        value: pick([0, i]),
      }));
      const parts = [samples, samples.filter(() => random() < 0.5)];
      return parts.map((part, i) => fragmentFromSamples(`h${host}`, t0 + i, part));
    });
    expect(new Set((await store.write(fragments)).map(({ status }) => status))).toEqual(new Set(["stored"]));
    await store.close();
    const again = await openStore(directory);
    const pieces = [];
    for await (const partition of again.partitions())
      pieces.push(...(await collect(again.pieces(partition))));
    const texts = (all: { bytes: Uint8Array }[]) =>
      all.map(({ bytes }) => Buffer.from(bytes).toString("latin1")).sort();
    expect(texts(pieces)).toEqual(texts(fragments));
  });

  it.each([3, 4])("are read from a journal of version %i", async (version) => {
    const directory = await temporaryDirectory();
    const fixture = join(import.meta.dirname, "fixtures", `journal-${version}.bin`);
    const fragments = [scrape("a", t0, 3), scrape("a", t0 + 1, 5, 2), scrape("a", t0 + 2, 2, 0)];
    await mkdir(join(directory, "journal"));
    await cp(fixture, join(directory, "journal", "0"));
    const store = await openStore(directory);
    // The store flushes a journal of an older version in the background, so the form of its pieces varies.
    const model = new MemoryStore();
    await model.open();
    await model.write(fragments);
    expect(await contentsOf(store, ["a"])).toEqual(await contentsOf(model, ["a"]));
  });
});
