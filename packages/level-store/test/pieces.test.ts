import {
  blockMs,
  blockStart,
  type Fragment,
  fragmentFromSamples,
  fragmentId,
  type Partition,
} from "@mon/store";
import { isIntact, type Piece, unknownChecksum } from "@mon/store/internal";
import { expect, it, onTestFinished, vi } from "vitest";
import { createRandom } from "../../../tools/bench/random.ts";
import { ChunkMaker, type LevelStore } from "../src/index.ts";
import { Attempts } from "./attempts.ts";
import { collect, contentsOf, readAll, removePieces, report } from "./contents.ts";
import { copyOf, flushAll, openChunkStore, openStore, t0, temporaryDirectory } from "./directory.ts";

const startMs = blockStart("web-1", t0);
const partition: Partition = { hostId: "web-1", blockStartMs: startMs };
/** Three timestamps of the block. */
const three = [1, 2, 3].map((value) => report("web-1", startMs + value * 1_000, { up: value, down: value }));

async function exported(store: LevelStore): Promise<Fragment[]> {
  return await collect(store.exportPartition(partition));
}

async function piecesOf(store: LevelStore): Promise<Piece[]> {
  return await collect(store.pieces(partition));
}

/** A store with {@link three} and no more, in a segment. */
async function packedStore(): Promise<LevelStore> {
  const store = await openStore(await temporaryDirectory());
  await store.write(three);
  await store.pack(startMs + blockMs);
  return store;
}

async function partitionsOf(store: LevelStore): Promise<Partition[]> {
  return await collect(store.partitions());
}

/** Removes only the named fragments of {@link three}, and returns what is left, both directly and after a crash. */
async function removing(store: LevelStore, directory: string, named: readonly Fragment[]) {
  const result = await removePieces(store, partition, named);
  const values = (await exported(store)).map(fragmentId);
  const reopened = await openChunkStore(await copyOf(directory));
  expect((await exported(reopened)).map(fragmentId)).toEqual(values);
  return { ...result, values };
}

it("removes exactly the fragments that are named from chunks, and for good", async () => {
  const directory = await temporaryDirectory();
  const store = await openChunkStore(directory);
  const other = report("web-2", startMs, { up: 7 });
  await store.write([...three, other]);
  await flushAll(store);
  const [first, second, third] = three as [Fragment, Fragment, Fragment];
  expect(await removing(store, directory, [second, other])).toEqual({
    removed: 1,
    left: 2,
    values: [first, third].map(fragmentId),
  });
  expect(await removing(store, directory, [first, third])).toEqual({ removed: 2, left: 0, values: [] });
  expect((await partitionsOf(store)).map(({ hostId }) => hostId)).toEqual(["web-2"]);
  expect(await removePieces(store, partition, three)).toEqual({ removed: 0, left: 0 });
});

it("removes fragments of the journal without a flush, and leaves them out of the next one (R25)", async () => {
  const store = await openStore(await temporaryDirectory());
  const other = report("web-2", startMs, { up: 7 });
  await store.write([...three, other]);
  const [first, second, third] = three as [Fragment, Fragment, Fragment];
  expect(await removePieces(store, partition, [second, other])).toEqual({ removed: 1, left: 2 });
  expect((await piecesOf(store)).map(fragmentId)).toEqual([first, third].map(fragmentId));
  expect(await removePieces(store, partition, [first, third])).toEqual({ removed: 2, left: 0 });
  expect((await partitionsOf(store)).map(({ hostId }) => hostId)).toEqual(["web-2"]);
  expect(await store.pack(Number.NEGATIVE_INFINITY)).toMatchObject({ blocks: 0 });
  expect(await store.pack(Number.POSITIVE_INFINITY)).toMatchObject({ blocks: 1 });
  expect(await exported(store)).toEqual([]);
  expect((await readAll(store, "web-2")).points).toHaveLength(1);
});

it("makes the removal of fragments durable on request (R25)", async () => {
  const directory = await temporaryDirectory();
  const store = await openStore(directory);
  await store.write(three);
  await removePieces(store, partition, three);
  await store.persistRemovals();
  expect(await partitionsOf(await openStore(await copyOf(directory)))).toEqual([]);
});

it("keeps a removed fragment that is given to it again, as after a change of the ring (P3)", async () => {
  const store = await openStore(await temporaryDirectory());
  await store.write(three);
  const pieces = await piecesOf(store);
  await removePieces(store, partition, pieces);
  await store.addPieces(partition, pieces.slice(1));
  await store.pack(Number.POSITIVE_INFINITY);
  expect((await exported(store)).map(fragmentId)).toEqual(three.slice(1).map(fragmentId));
});

it("keeps the scrapes whose series a removed one has defined in the journal (R24)", async () => {
  const random = createRandom(1);
  const store = await openStore(await temporaryDirectory());
  const model = await openStore(await temporaryDirectory());
  const scrapes = Array.from({ length: 40 }, (_, i) => {
    const samples = Array.from({ length: 5 + i }, (_, k) => ({
      name: `m${k % 3}`,
      labels: { instance: "web-1", pod: `${k}` },
      value: 100 * i + k,
    }));
    const scraped = samples.filter(() => i % 4 === 0 || random() < 0.7);
    return fragmentFromSamples("web-1", startMs + 1 + i, scraped);
  });
  const removed = scrapes.filter((_, i) => i < 30 && (i === 0 || random() < 0.5));
  await store.write(scrapes.slice(0, 30));
  expect(await removePieces(store, partition, removed)).toMatchObject({ removed: removed.length });
  await store.write(scrapes.slice(30));
  await model.write(scrapes.filter((scrape) => !removed.includes(scrape)));
  for (const one of [store, model]) await one.pack(Number.POSITIVE_INFINITY);
  expect(await piecesOf(store)).toEqual(await piecesOf(model));
});

it("keeps the fragments of a generation that is being flushed (R24)", async () => {
  const store = await openStore(await temporaryDirectory(), { options: { generationBytes: 1 } });
  await store.write(three);
  const [result] = await Promise.all([
    removePieces(store, partition, three),
    store.write([report("web-2", startMs, { up: 7 })]),
  ]);
  expect(result.removed).toBe(0);
  expect(result.left).toBeGreaterThan(0);
  await store.pack(Number.POSITIVE_INFINITY);
  expect(await exported(store)).toHaveLength(3);
});

it("leaves what came since", async () => {
  const store = await openChunkStore(await temporaryDirectory());
  await store.write(three);
  const named = await exported(store);
  const late = report("web-1", startMs + 9_000, { up: 9 });
  await store.write([late]);
  expect(await removePieces(store, partition, named)).toEqual({ removed: 3, left: 1 });
  expect(await exported(store)).toEqual([{ ...late, layout: undefined }]);
});

it("leaves what has another name since it shares a chunk, for a second call", async () => {
  const store = await openChunkStore(await temporaryDirectory());
  const twins = [report("web-1", startMs, { up: 1 }), report("web-1", startMs, { down: 2 })];
  await store.write(twins);
  const named = await exported(store);
  await flushAll(store);
  const before = await contentsOf(store, ["web-1"]);
  expect(await removePieces(store, partition, named)).toEqual({ removed: 0, left: 1 });
  expect(await contentsOf(store, ["web-1"])).toEqual(before);
  expect(await removePieces(store, partition, await exported(store))).toEqual({ removed: 1, left: 0 });
});

it("a packed block goes to another store as the chunk that it is, with all that a catalogue knows of it, for good", async () => {
  const source = await packedStore();
  const [chunk, ...others] = await piecesOf(source);
  expect([chunk!.kind, others, isIntact(chunk!)]).toEqual(["packed", [], true]);
  const directory = await temporaryDirectory();
  const target = await openChunkStore(directory);
  await target.addPieces(partition, [chunk!]);
  const expected = await contentsOf(source, ["web-1"]);
  for (const store of [target, await openChunkStore(await copyOf(directory))]) {
    expect(await contentsOf(store, ["web-1"])).toEqual(expected);
    expect(await piecesOf(store)).toEqual([{ ...chunk, bytes: Buffer.from(chunk!.bytes) }]);
  }
});

it("a chunk that comes is converted, and folded with what else there is of its block", async () => {
  const source = await packedStore();
  const target = await openStore(await temporaryDirectory());
  const late = report("web-1", startMs + 9_000, { up: 9 });
  await target.write([late]);
  await target.addPieces(partition, await piecesOf(source));
  expect((await piecesOf(target)).map(({ kind }) => kind)).toEqual(["packed", "fragment"]);
  await source.write([late]);
  await target.pack(startMs + blockMs);
  expect((await piecesOf(target)).map(({ kind }) => kind)).toEqual(["packed"]);
  expect(await contentsOf(target, ["web-1"])).toEqual(await contentsOf(source, ["web-1"]));
});

it("chunks that queries read are converted although further imports follow", async () => {
  const pieces = await piecesOf(await packedStore());
  const attempts = new Attempts();
  const target = await openStore(await temporaryDirectory(), { wait: attempts.wait });
  await target.pack(0);
  await target.addPieces(partition, pieces);
  await collect(target.select({ matchers: [], range: { startMs, endMs: startMs + blockMs } }));
  await target.addPieces(partition, pieces);
  const checksum = async () =>
    (await target.checksums({ hostIds: ["web-1"], boundsMs: [startMs, startMs + 1] }))[0];
  expect(await checksum()).toBe(unknownChecksum);
  attempts.go();
  await expect.poll(checksum).not.toBe(unknownChecksum);
});

it("queries no longer look for the chunks of a converted host, although an import overlaps the conversion", async () => {
  const source = await openStore(await temporaryDirectory());
  const hostIds = ["web-1", "web-2"];
  await source.write(hostIds.map((hostId) => report(hostId, startMs + 1, { up: 1 })));
  await source.pack(Number.POSITIVE_INFINITY);
  const maker = new ChunkMaker();
  onTestFinished(() => maker.close());
  const target = await openStore(await temporaryDirectory(), { maker, wait: () => new Promise(() => {}) });
  await target.pack(0);
  const copy = async (hostId: string): Promise<void> => {
    const one = { hostId, blockStartMs: blockStart(hostId, startMs + 1) };
    await target.addPieces(one, await collect(source.pieces(one)));
  };
  await copy("web-1");
  const rewrite = maker.rewrite.bind(maker);
  vi.spyOn(maker, "rewrite").mockImplementationOnce((job) => copy("web-2").then(() => rewrite(job)));
  await target.pack(0);
  const request = { hostIds, boundsMs: [startMs - blockMs, startMs + blockMs] };
  expect([...(await target.checksums(request))]).toEqual([
    (await source.checksums(request))[0],
    unknownChecksum,
  ]);
  const selected = await collect(target.select({ range: { startMs, endMs: startMs + 1 } }));
  expect(selected.map(({ hostId, runs }) => [hostId, runs.length])).toEqual(hostIds.map((id) => [id, 1]));
});

it("a store gives unconverted chunks as they are, and marks them as not packed", async () => {
  const source = await openChunkStore(await temporaryDirectory());
  await source.write(three);
  await flushAll(source);
  const target = await openChunkStore(await temporaryDirectory());
  const pieces = await piecesOf(source);
  expect(pieces.map(({ kind }) => kind)).toEqual(["chunk"]);
  await target.addPieces(partition, pieces);
  expect(await piecesOf(target)).toEqual(pieces);
});

it("a chunk that comes does not take last values back", async () => {
  const target = await openChunkStore(await temporaryDirectory());
  await target.write([report("web-1", startMs + blockMs, { up: 9 })]);
  await target.addPieces(partition, await piecesOf(await packedStore()));
  const [latest] = await target.latest(["web-1"]);
  expect(latest!.samples.map(({ name, value }) => [name, value])).toEqual([
    ["down", 3],
    ["up", 9],
  ]);
});

it("removes a chunk that is named, and not what came since, nor what it was merged into", async () => {
  let isKeepingChunks = true;
  const store = await openStore(await temporaryDirectory(), {}, () => isKeepingChunks);
  const named = await piecesOf(await packedStore());
  await store.addPieces(partition, named);
  const late = report("web-1", startMs + 9_000, { up: 9 });
  await store.write([late]);
  expect(await removePieces(store, partition, named)).toEqual({ removed: 1, left: 1 });
  expect(await exported(store)).toEqual([{ ...late, layout: undefined }]);
  await store.addPieces(partition, named);
  isKeepingChunks = false;
  await store.pack(startMs + blockMs);
  expect(await removePieces(store, partition, named)).toEqual({ removed: 0, left: 1 });
  expect(await exported(store)).toHaveLength(4);
});

it("a chunk that would be too large a piece goes as fragments, and is removed by their names", async () => {
  const random = new Float64Array(
    new BigUint64Array(79_200).map((_, i) => BigInt.asUintN(62, BigInt(2 * i + 7) ** 41n)).buffer,
  );
  const reports = Array.from({ length: 240 }, (_, i) => {
    const values = Array.from(random.subarray(330 * i, 330 * (i + 1)), (value, k) => [`m${k}`, value]);
    return report("web-1", startMs + 15_000 * i, Object.fromEntries(values));
  });
  const store = await openChunkStore(await temporaryDirectory());
  await store.write(reports);
  await store.pack(startMs + blockMs);
  const pieces = await piecesOf(store);
  expect(pieces.map(({ kind }) => kind)).toEqual(reports.map(() => "fragment"));
  expect(await removePieces(store, partition, pieces.slice(1))).toEqual({ removed: 239, left: 1 });
  expect(await exported(store)).toEqual([{ ...reports[0], layout: undefined }]);
});

it("refuses a chunk of another block, and one that is damaged, and stores nothing", async () => {
  const [chunk] = await piecesOf(await packedStore());
  const store = await openChunkStore(await temporaryDirectory());
  const elsewhere = { ...partition, blockStartMs: startMs + blockMs };
  const damaged = { ...chunk!, bytes: chunk!.bytes.with(7, chunk!.bytes[7]! ^ 1) };
  for (const [where, piece] of [
    [elsewhere, chunk!],
    [partition, damaged],
  ] as const)
    await expect(store.addPieces(where, [piece])).rejects.toMatchObject({ code: "STORE_CHUNK_INVALID" });
  expect(await partitionsOf(store)).toEqual([]);
});
