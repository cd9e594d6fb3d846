import { execFile } from "node:child_process";
import { join } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import { promisify } from "node:util";
import { blockMs, blockStart, encodeChunk, MemoryStore } from "@mon/store";
import { selectByHost } from "@mon/store/internal";
import { expect, it, onTestFinished, vi } from "vitest";
import { ChunkMaker, type LevelStore } from "../src/index.ts";
import { collect, contentsOf, report } from "./contents.ts";
import { openChunkStore, openStore, t0, temporaryDirectory } from "./directory.ts";

const hostIds = ["a", "b"];
const range = { startMs: t0 - 100 * blockMs, endMs: t0 + blockMs };

/** Writes a report of each host at some hours before {@link t0}, and flushes them. */
async function writeHours(store: LevelStore, hoursAgo: readonly number[]): Promise<void> {
  const values = Object.fromEntries(Array.from({ length: 200 }, (_, i) => [`m${i}`, Math.sin(i)]));
  for (const hours of hoursAgo)
    await store.write(hostIds.map((hostId) => report(hostId, t0 - hours * blockMs, values)));
  await store.pack(Number.POSITIVE_INFINITY);
}

async function selected(selection: ReturnType<LevelStore["select"]>): Promise<unknown[]> {
  return (await collect(selection)).flatMap(({ hostId, runs, missing }) =>
    runs
      .map(
        ({ series, timestampsMs, values }) => `${hostId} ${series.name} ${timestampsMs} ${values} ${missing}`,
      )
      .sort(),
  );
}

it("converts a directory of format 2, and continues its journal of version 3 in a new file", async () => {
  const directory = await temporaryDirectory();
  const fixture = join(import.meta.dirname, "fixtures", "directory-2.tar.gz");
  await promisify(execFile)("tar", ["-xzf", fixture, "-C", directory]);
  const model = new MemoryStore();
  await model.open();
  for (const hours of [50, 1])
    await model.write(hostIds.map((hostId) => report(hostId, t0 - hours * blockMs, { up: hours })));
  const added = report("b", t0, { up: 7 });
  await model.write([report("a", t0, { up: 0 }), added]);
  const expected = await contentsOf(model, hostIds);

  const logger = { info: vi.fn(), warn: vi.fn(), error: vi.fn() };
  const store = await openStore(directory, { logger });
  await store.write([added]);
  expect(await contentsOf(store, hostIds)).toEqual(expected);
  await store.pack(t0);
  expect((await store.stats()).segments).toMatchObject({ isConverting: false, chunkBytes: 0 });
  await store.close();
  expect(await contentsOf(await openStore(directory, { logger }), hostIds)).toEqual(expected);
  expect(logger.info.mock.calls.filter(([, message]) => message.includes("format 3"))).toHaveLength(1);
});

it("converts recent chunks first, and reports progress and answers completely after each step", async () => {
  const directory = await temporaryDirectory();
  const old = await openChunkStore(directory);
  await writeHours(old, [80, 10, 1]);
  const expected = await selected(selectByHost(old, { range }));
  await old.close();

  const maker = new ChunkMaker();
  onTestFinished(() => maker.close());
  const opened = Promise.withResolvers<LevelStore>();
  const steps: { selection: unknown[]; convertedBytes: number; isConverting: boolean; hour: number }[] = [];
  const rewrite = maker.rewrite.bind(maker);
  vi.spyOn(maker, "rewrite").mockImplementation(async (job) => {
    const store = await opened.promise;
    const result = await rewrite(job);
    const { convertedBytes, isConverting } = (await store.stats()).segments!;
    const selection = await selected(store.select({ range }));
    steps.push({ selection, convertedBytes, isConverting, hour: result.segments[0]!.startHour });
    return result;
  });
  const store = await openStore(directory, { maker, retentionMs: () => blockMs });
  opened.resolve(store);
  expect((await store.stats()).segments!.chunkBytes).toBeGreaterThan(0);
  await store.pack(Number.NEGATIVE_INFINITY);

  expect(steps).toMatchObject(Array(3).fill({ selection: expected, isConverting: true }));
  for (const [i, step] of steps.slice(1).entries()) {
    expect(step.hour).toBeLessThan(steps[i]!.hour);
    expect(step.convertedBytes).toBeGreaterThan(steps[i]!.convertedBytes);
  }
  expect((await store.stats()).segments).toMatchObject({ isConverting: false, chunkBytes: 0 });
  expect(await selected(store.select({ range }))).toEqual(expected);
});

it("lets other work run while it decodes a large chunk", async () => {
  const store = await openChunkStore(await temporaryDirectory());
  const blockStartMs = blockStart("a", t0);
  const timestampsMs = Float64Array.from({ length: 1_000 }, (_, i) => blockStartMs + i);
  const column = { timestampsMs, values: timestampsMs, flags: new Uint32Array(1_000) };
  const { idHigh, idLow, joined } = encodeChunk(
    Array.from({ length: 700 }, (_, i) => ({ ...column, series: { name: `m${i}`, labels: [], kind: 1 } })),
  );
  const piece = { kind: "packed", timestampMs: blockStartMs, idHigh, idLow, bytes: joined } as const;
  await store.addPieces({ hostId: "a", blockStartMs }, [piece]);
  let inThisTurn = 0;
  let most = 0;
  const wants = (): boolean => {
    if (inThisTurn++ === 0) void nextTurn().then(() => (inThisTurn = 0));
    most = Math.max(most, inThisTurn);
    return true;
  };
  await collect(store.read({ hostId: "a", ...range, wants }));
  expect(most).toBeLessThan(250);
});
