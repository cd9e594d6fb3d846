import { setImmediate } from "node:timers/promises";
import { queryObjects } from "node:v8";
import type { Fragment, WriteFate } from "@mon/store";
import { Generation, type GenerationOrigin } from "@mon/store-engine/internal";
import { Level } from "level";
import { expect, it, vi } from "vitest";
import { ChunkMaker } from "../src/index.ts";
import { Attempts } from "./attempts.ts";
import { failSyncs, failWorkers, mendSyncs, mendWorkers } from "./builtins.ts";
import { contentsOf, readAll, report } from "./contents.ts";
import { copyOf, flushAll, openChunkStore, openStore, t0, temporaryDirectory } from "./directory.ts";

const hourMs = 3_600_000;
/** A generation without reports; its file is not read. */
const nothing: GenerationOrigin = {
  ordinal: 1,
  version: 4,
  firstSequence: 1,
  file: new Promise<never>(() => {}),
  begunMs: t0,
};
const packAll = t0 + 1_000 * hourMs;

/** A report of about half a kilobyte. */
function wide(hostId: string, timestampMs: number, value: number): Fragment {
  const values = Object.fromEntries(Array.from({ length: 20 }, (_, i) => [`metric_${i}`, value + i]));
  return report(hostId, timestampMs, values);
}

/** How many keys of LevelDB begin with a letter. */
async function count(directory: string, space: string): Promise<number> {
  const level = new Level<Buffer, Buffer>(directory, { keyEncoding: "buffer", valueEncoding: "buffer" });
  const keys = await level
    .keys({ gte: Buffer.from(space), lt: Buffer.from([space.charCodeAt(0) + 1]) })
    .all();
  await level.close();
  return keys.length;
}

it("lets writers wait while two generations are full, and keeps its memory bounded", async () => {
  const options = { generationBytes: 5_000 };
  const store = await openStore(await temporaryDirectory(), { options });
  let most = 0;
  for (let round = 0; round < 10; round++) {
    const writes = Array.from({ length: 20 }, (_, i) => {
      const n = 20 * round + i;
      return store.write([wide(`h${n % 3}`, t0 + n * 1_000, n)]);
    });
    for (const fates of await Promise.all(writes)) expect(fates).toMatchObject([{ status: "stored" }]);
    const { headBytes, generations } = await store.stats();
    expect(generations).toBeLessThanOrEqual(2);
    most = Math.max(most, headBytes);
  }
  // The bound is two generations plus one burst of concurrent writes.
  expect(most).toBeLessThan(2 * 5_000 + 20 * 600);
  const counts = await Promise.all(
    ["h0", "h1", "h2"].map(async (h) => (await readAll(store, h)).points.length),
  );
  expect(counts).toEqual([67 * 20, 67 * 20, 66 * 20]);
});

it("answers retry when flushes fail and memory is full, and takes writes when they work again", async () => {
  const attempts = new Attempts();
  const { wait, logger } = attempts;
  const options = { generationBytes: 5_000 };
  const directory = await temporaryDirectory();
  const maker = new ChunkMaker();
  const store = await openStore(directory, { options, wait, logger, maker });
  failWorkers();
  const fates: string[] = [];
  for (let i = 0; i < 40; i++) {
    const [fate] = await store.write([wide("h", t0 + i * 1_000, i)]);
    fates.push(fate!.status);
    if (fate!.status === "retry") break;
  }
  expect(fates.at(-1)).toBe("retry");
  const stored = fates.length - 1;
  expect(stored).toBeGreaterThan(10);
  expect((await readAll(store, "h")).points).toHaveLength(20 * stored);
  const packing = expect(store.pack(packAll)).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });
  await attempts.next("the journal could not be flushed; it stays as it is");
  await packing;
  await attempts.waiting();
  expect(attempts.delays).toEqual([250, 500]);

  mendWorkers();
  attempts.go();
  await store.pack(packAll);
  expect(await store.write([wide("h", t0 + 100_000, 1)])).toMatchObject([{ status: "stored" }]);
  expect((await readAll(store, "h")).points).toHaveLength(20 * (stored + 1));
  await store.close();
  await maker.close();
});

it("answers all writes when it is closed during a flush", async () => {
  const maker = new ChunkMaker();
  const directory = await temporaryDirectory();
  const store = await openStore(directory, { options: { generationBytes: 5_000 }, maker });
  const writes: Promise<readonly WriteFate[]>[] = [];
  // The thread takes a while to begin.
  for (let i = 0; i < 60; i++) {
    writes.push(store.write([wide("h", t0 + i * 1_000, i)]));
    await setImmediate();
  }
  expect((await store.stats()).generations).toBe(2);
  const upkeep = [store.pack(packAll), store.trim(t0 + 1)].map((promise) => promise.catch((error) => error));
  await store.close();
  for (const result of await Promise.all(upkeep)) {
    if (result instanceof Error) expect(result).toMatchObject({ code: "STORE_NOT_OPEN" });
  }
  const fates = (await Promise.all(writes)).flat();
  const stored = fates.filter(({ status }) => status === "stored").length;
  expect(fates.slice(stored).every(({ status }) => status === "retry")).toBe(true);
  expect((await readAll(await openStore(directory), "h")).points).toHaveLength(20 * stored);
  await maker.close();
});

it("is read the same while it is flushed, by readers that began before (R13)", async () => {
  const options = { generationBytes: 40_000 };
  const store = await openStore(await temporaryDirectory(), { options });
  for (let i = 0; i < 60; i++) await store.write([wide("h", t0 + i * 600_000, i)]);
  const expected = (await readAll(store, "h")).points;
  const points: string[] = [];
  // A slice for each hour.
  for await (const { columns } of store.read({ hostId: "h", startMs: t0, endMs: packAll })) {
    for (const { series, timestampsMs, values } of columns) {
      for (const [i, timestampMs] of timestampsMs.entries()) {
        points.push(`${series.name} ${timestampMs} ${values[i]}`);
      }
    }
    if (points.length > 200) continue;
    // These writes would overwrite the memory that is still being read if it were reused too early.
    for (let i = 0; i < 300; i++) await store.write([wide("x", t0 + i * 1_000, -i)]);
    await store.pack(packAll);
  }
  expect(points.sort()).toEqual(expected);
});

it("uses memory again that readers held on to, once they have ended", async () => {
  const blocks = vi.fn();
  class CountedMemory extends SharedArrayBuffer {
    constructor(bytes: number) {
      super(bytes);
      blocks();
    }
  }
  vi.stubGlobal("SharedArrayBuffer", CountedMemory);
  const store = await openStore(await temporaryDirectory(), { options: { generationBytes: 30_000 } });
  for (let round = 0; round < 20; round++) {
    for (let i = 0; i < 10; i++) await store.write([wide("h", t0 + (10 * round + i) * 1_000, i)]);
    const reading = store.read({ hostId: "h", startMs: t0, endMs: packAll })[Symbol.asyncIterator]();
    await reading.next();
    await store.pack(packAll);
    await reading.return?.(undefined);
  }
  vi.unstubAllGlobals();
  expect(blocks.mock.calls.length).toBeLessThan(6);
});

it("forgets what became of reports of hosts that fell silent", async () => {
  // Node warns that `queryObjects` is experimental.
  vi.spyOn(process, "emitWarning").mockReturnValue();
  // The spies of other test files may keep some.
  const before = queryObjects(Generation, { format: "count" });
  const store = await openStore(await temporaryDirectory(), { options: { generationBytes: 5_000 } });
  for (let round = 0; round < 10; round++) {
    for (let i = 0; i < 10; i++) await store.write([wide(`h${round}`, t0 + (10 * round + i) * 1_000, i)]);
    await store.pack(packAll);
  }
  expect(queryObjects(Generation, { format: "count" }) - before).toBeLessThan(4);
});

it("keeps last values and data right when memory is used again", async () => {
  const options = { generationBytes: 30_000 };
  const store = await openStore(await temporaryDirectory(), { options });
  for (let i = 0; i < 10; i++) await store.write([wide(`quiet-${i}`, t0 + i, i)]);
  for (let i = 0; i < 300; i++) await store.write([wide("busy", t0 + i * 1_000, 1_000 + i)]);
  await store.pack(packAll);
  for (let i = 0; i < 300; i++) await store.write([wide("busy", t0 + hourMs + i * 1_000, 9_000 + i)]);
  for (let i = 0; i < 10; i++) {
    const [latest] = await store.latest([`quiet-${i}`]);
    expect(latest!.samples.find(({ name }) => name === "metric_3")).toMatchObject({
      value: i + 3,
      timestampMs: t0 + i,
    });
    expect((await readAll(store, `quiet-${i}`)).points).toContain(`metric_3 ${t0 + i} ${i + 3}`);
  }
  expect((await readAll(store, "busy")).points).toHaveLength(12_000);
});

it("never writes down a last value whose report was lost (R19)", async () => {
  const attempts = new Attempts();
  const { wait, logger } = attempts;
  // Its thread takes a while to begin; the sync fails meanwhile.
  const maker = new ChunkMaker();
  const options = { generationBytes: 2_000 };
  const store = await openStore(await temporaryDirectory(), { options, wait, logger, maker });
  for (let i = 0; i < 5; i++) await store.write([report("h", t0 + i, { a: i }), wide("h", t0 + i, i)]);
  expect((await store.stats()).generations).toBe(2);
  failSyncs();
  expect(await store.write([report("h", t0 + 100, { a: 999 })])).toMatchObject([{ status: "retry" }]);
  mendSyncs();
  // The worker handles requests in order, so the flush has ended after this one. Last values would be written next.
  await maker.flushToSegments(new Generation(nothing), {
    blobs: { folder: await temporaryDirectory() },
  } as never);
  for (let turn = 0; turn < 1_000; turn++) await setImmediate();
  await attempts.next("writes are taken again");
  await store.pack(packAll);
  const [latest] = await store.latest(["h"]);
  expect(latest!.samples.find(({ name }) => name === "a")).toMatchObject({ value: 4, timestampMs: t0 + 4 });
  await store.close();
  await maker.close();
});

it("counts what was flushed in the background in the result of the next pack, once", async () => {
  const store = await openStore(await temporaryDirectory());
  await store.write([wide("h", t0, 1), wide("h", t0 + hourMs, 2)]);
  await flushAll(store);
  expect(await store.pack(0)).toMatchObject({ blocks: 2 });
  expect(await store.pack(0)).toEqual({ blocks: 0, bytesBefore: 0, bytesAfter: 0 });
});

it("flushes what is old, though it is little", async () => {
  let nowMs = t0;
  const store = await openStore(await temporaryDirectory(), { now: () => nowMs });
  await store.write([wide("h", t0, 1)]);
  nowMs += 1_800_000;
  await store.write([wide("h", t0 + 1, 2)]);
  await store.pack(0);
  expect(await store.stats()).toMatchObject({ generations: 1, headBytes: expect.any(Number) });
  expect((await store.stats()).headBytes).toBeLessThan(700);
  expect((await readAll(store, "h")).points).toHaveLength(40);
});

it.each([
  ["back", -30 * 24],
  ["forward", 30 * 24],
])("flushes as ever after its clock was set %s", async (_, hours) => {
  let nowMs = t0;
  const store = await openStore(await temporaryDirectory(), { now: () => nowMs });
  await store.write([report("h", nowMs, { a: 1 })]);
  nowMs += hours * hourMs;
  let flushes = 0;
  for (let tenMinutes = 0; tenMinutes < 6 * 12; tenMinutes++) {
    nowMs += hourMs / 6;
    const before = await store.stats();
    await store.write([report("h", nowMs, { a: tenMinutes })]);
    await store.pack(nowMs);
    if ((await store.stats()).headBytes <= before.headBytes) flushes++;
  }
  expect(flushes).toBeGreaterThanOrEqual(11);
});

it("makes the same chunks again when a crash came before it was noted that they were made", async () => {
  const directory = await temporaryDirectory();
  const store = await openChunkStore(directory);
  for (let i = 0; i < 30; i++) await store.write([wide(`h${i % 3}`, t0 + i * 1_000, i)]);
  const expected = await contentsOf(store, ["h0", "h1", "h2"]);
  await flushAll(store);
  const crashed = await copyOf(directory);
  const level = new Level<Buffer, Buffer>(crashed, { keyEncoding: "buffer", valueEncoding: "buffer" });
  await level.del(Buffer.from("p"));
  await level.close();
  const chunks = await count(crashed, "k");
  expect(chunks).toBeGreaterThanOrEqual(3);

  const opened = await openChunkStore(crashed);
  expect((await opened.stats()).headBytes).toBeGreaterThan(14_000);
  expect(await contentsOf(opened, ["h0", "h1", "h2"])).toEqual(expected);
  await flushAll(opened);
  expect(await contentsOf(opened, ["h0", "h1", "h2"])).toEqual(expected);
  expect((await opened.stats()).damage).toEqual([]);
  await opened.close();
  expect(await count(crashed, "k")).toBe(chunks);
});

it.each(["chunks", "segments"])(
  "stores zeros, NaNs and changing lists of series as they came, in %s",
  async (form) => {
    const store = await openStore(await temporaryDirectory(), {}, () => form === "chunks");
    for (let i = 0; i < 50; i++) {
      const values: Record<string, number> = {
        zero: 0,
        sometimes: i % 3,
        [`own_${i % 7}`]: i,
        nan: Number.NaN,
      };
      await store.write([report("h", t0 + i * 1_000, values), report("h", t0 + i * 1_000, { zero: -0 })]);
    }
    const before = await readAll(store, "h");
    await flushAll(store);
    expect(await readAll(store, "h")).toEqual(before);
    await store.pack(packAll);
    expect(await readAll(store, "h")).toEqual(before);
  },
);
