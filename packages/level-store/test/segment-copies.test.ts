import { readdir, readFile, rm, truncate, writeFile } from "node:fs/promises";
import { join } from "node:path";
import {
  blockMs,
  blockStart,
  encodeChunk,
  FoldedSum,
  fragmentFromSamples,
  type Partition,
  seriesKey,
} from "@mon/store";
import { Search } from "@mon/store-engine/internal";
import { expect, it, vi } from "vitest";
import { createRandom } from "../../../tools/bench/random.ts";
import type { LevelStore } from "../src/index.ts";
import { collect, readAll, removePieces, report } from "./contents.ts";
import { copyOf, openStore, t0, temporaryDirectory } from "./directory.ts";

const seed = Number(process.env.SEED ?? 1);
const hostIds = ["a", "b", "c"];
const first = { hostId: "a", blockStartMs: blockStart("a", t0 + 3 * blockMs) };

/** A store with three hours of three hosts in one segment of many blocks. Some series have gaps, flags or stale markers. */
async function filled(): Promise<{ store: LevelStore; directory: string }> {
  const directory = await temporaryDirectory();
  const store = await openStore(directory);
  const random = createRandom(seed);
  const scrape = (hostId: string) =>
    Array.from({ length: 12 }, (_, i) => ({
      name: `m${i % 4}`,
      labels: { instance: hostId, cpu: `${i >> 2}` },
      value: [0, i, Math.round(random() * 1e4) / 100, random()][i % 4]!,
      ...(i === 5 && random() < 0.1 && { value: Number.NaN, nan: { high: 0x7ff00000, low: 2 } }),
      ...(i === 6 && random() < 0.1 && { flags: 1 }),
    })).filter((_, i) => i < 9 || random() < 0.7);
  await store.write(
    hostIds.flatMap((hostId) =>
      Array.from({ length: 180 }, (_, i) =>
        fragmentFromSamples(hostId, first.blockStartMs + i * 60_000, scrape(hostId)),
      ),
    ),
  );
  await store.pack(Number.POSITIVE_INFINITY);
  return { store, directory };
}

async function columnsOf(store: LevelStore, { hostId, blockStartMs }: Partition) {
  const slices = await collect(
    store.read({ hostId, startMs: blockStartMs, endMs: blockStartMs + blockMs - 1 }),
  );
  return slices
    .flatMap(({ columns }) => columns)
    .sort((a, b) => (seriesKey(a.series) < seriesKey(b.series) ? -1 : 1));
}

it("gives the piece and the checksum of a partition that its decoded samples have (R26)", async () => {
  const { store } = await filled();
  for (const partition of await collect(store.partitions())) {
    const columns = await columnsOf(store, partition);
    const sum = new FoldedSum();
    for (const column of columns) sum.add(column);
    expect(await store.cachedChecksum(partition)).toBe(sum.toString());
    const pieces = await collect(store.pieces(partition));
    expect(pieces.map(({ bytes }) => bytes)).toEqual([encodeChunk(columns).joined]);
  }
});

it("computes the checksums of a host once, and gives none for a partition that has changed since (R26)", async () => {
  const { store } = await filled();
  const [second, third] = [1, 2].map((hours) => ({
    ...first,
    blockStartMs: first.blockStartMs + hours * blockMs,
  }));
  let computed = 0;
  const checksumOf = (partition: Partition) => store.cachedChecksum(partition, async () => void computed++);
  for (const partition of [first, second!, third!, first]) expect(await checksumOf(partition)).toBeDefined();
  expect(computed).toBe(3);

  await store.write([report("a", first.blockStartMs + 1, { late: 1 })]);
  expect(await checksumOf(first)).toBeUndefined();
  await store.flushPartitions([first]);
  expect(await checksumOf(first)).toBeUndefined();
  await store.addPieces(second!, await collect(store.pieces(second!)));
  expect(await checksumOf(second!)).toBeUndefined();
  await removePieces(store, third!, await collect(store.pieces(third!)));
  expect(await checksumOf(third!)).toBeUndefined();
});

it("removes a partition that is both in a segment and in the journal at the first attempt (R25)", async () => {
  const { store } = await filled();
  await store.write([report("a", first.blockStartMs + 1, { late: 1 })]);
  expect(await removePieces(store, first, await collect(store.pieces(first)))).toEqual({
    removed: 2,
    left: 0,
  });
});

it("folds a partition that is in several segments into the piece that its decoded samples have", async () => {
  const { store } = await filled();
  const sample = { name: "m1", labels: { instance: "a", cpu: "0" }, value: 7, flags: 1 };
  const late = [0, 1].map((ms) => fragmentFromSamples("a", first.blockStartMs + ms, [sample]));
  await store.write([...late, report("a", first.blockStartMs, { added: 1 })]);
  await store.flushPartitions([first]);
  expect(await store.cachedChecksum(first)).toBeUndefined();
  const pieces = await collect(store.pieces(first));
  expect(pieces.map(({ bytes }) => bytes)).toEqual([encodeChunk(await columnsOf(store, first)).joined]);
});

it("removes several hours of several hosts together, for good (R24)", async () => {
  const { store, directory } = await filled();
  const [kept, ...others] = await collect(store.partitions());
  const parts = [{ partition: kept!, ids: await collect(store.pieces(others[0]!)) }];
  for (const partition of others) parts.push({ partition, ids: await collect(store.pieces(partition)) });
  expect(await store.removeParts(parts)).toEqual([
    { removed: 0, left: 1 },
    ...others.map(() => ({ removed: 1, left: 0 })),
  ]);
  for (const one of [store, await openStore(await copyOf(directory))])
    expect(await collect(one.partitions())).toEqual([kept]);
});

it("searches a segment once for many small hosts", async () => {
  const store = await openStore(await temporaryDirectory());
  const fleet = Array.from({ length: 600 }, (_, i) => `device-${i}`);
  for (const value of [1, 2]) {
    await store.write(fleet.map((hostId) => report(hostId, blockStart(hostId, t0) + value, { value })));
    await store.flushPartitions(await collect(store.partitions()));
  }
  using search = vi.spyOn(Search.prototype, "addSegments");
  for (const partition of await collect(store.partitions()))
    expect(await collect(store.pieces(partition))).toHaveLength(1);
  expect(search.mock.calls.length).toBeLessThanOrEqual(4);
});

const flip = (at: number) => async (file: string) => {
  const bytes = await readFile(file);
  await writeFile(file, bytes.with(at, bytes.at(at)! ^ 1));
};

it.each([
  ["a flipped bit", flip(5_000), "some"],
  ["a flipped bit in one copy of its directory", flip(-20), "all"],
  ["a truncated file", (file: string) => truncate(file, 500), "none"],
  ["a missing file", (file: string) => rm(file), "none"],
])(
  "salvages a segment with %s, and names the loss until the segment is discarded (P7)",
  async (_, damage, kept) => {
    const { store: sound, directory } = await filled();
    const contentsOf = async (store: LevelStore) => {
      const hosts = await Promise.all(hostIds.map((hostId) => readAll(store, hostId)));
      return {
        points: hosts.flatMap(({ points }) => points),
        missing: hosts.flatMap(({ missing }) => missing),
      };
    };
    const whole = await contentsOf(sound);
    const copies = await Promise.all(
      (await collect(sound.partitions())).map(async (partition) => ({
        partition,
        pieces: await collect(sound.pieces(partition)),
      })),
    );
    await sound.close();
    const [name] = await readdir(join(directory, "segments"));
    await damage(join(directory, "segments", name!));

    const store = await openStore(directory, { wait: async () => {} });
    await store.verify();
    const readable = (await contentsOf(store)).points;
    expect(readable.length === 0 ? "none" : readable.length < whole.points.length ? "some" : "all").toBe(
      kept,
    );
    const [part, ...others] = store.damagedParts();
    expect([part?.range, others]).toEqual([{ startMs: t0, endMs: t0 + 24 * blockMs - 1 }, []]);
    await part!.salvage();
    expect(store.losses()).toEqual([part!.range]);
    expect(await contentsOf(store)).toEqual({
      points: readable,
      missing: hostIds.map(() => expect.stringContaining(name!)),
    });

    for (const { partition, pieces } of copies) await store.addPieces(partition, pieces);
    await part!.discard();
    expect([await contentsOf(store), store.losses(), (await store.stats()).damage]).toEqual([whole, [], []]);
    await store.close();
    const again = await openStore(directory, { wait: async () => {} });
    expect([await contentsOf(again), (await again.verify()).damage]).toEqual([whole, []]);
  },
);
