import { execFile } from "node:child_process";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { crc32 } from "node:zlib";
import { blockMs, blockStart, MemoryStore } from "@mon/store";
import { expect, it } from "vitest";
import { contentsOf, readAll, report } from "./contents.ts";
import { openStore, t0, temporaryDirectory } from "./directory.ts";

/** Relabels a journal file as version 1, which stored all fragments whole. */
async function labelVersion1(path: string): Promise<void> {
  const bytes = await readFile(path);
  for (const at of [0, 512]) {
    bytes.writeUInt32LE(1, at + 8);
    bytes.writeUInt32LE(crc32(bytes.subarray(at + 8, at + 48)), at + 4);
  }
  await writeFile(path, bytes);
}

it("reads a journal of version 1, and writes to files of its own (R6)", async () => {
  const directory = await temporaryDirectory();
  const store = await openStore(directory);
  const reports = (firstMs: number) =>
    Array.from({ length: 5 }, (_, i) => report("h", firstMs + i, { a: i }));
  await store.write(reports(t0).map((fragment) => ({ ...fragment, layout: undefined })));
  const { points } = await readAll(store, "h");
  await store.close();
  const old = join(directory, "journal", "0");
  await labelVersion1(old);
  const before = await readFile(old);
  const upgraded = await openStore(directory);
  expect((await readAll(upgraded, "h")).points).toEqual(points);
  await upgraded.write(reports(t0 + 10));
  expect(await readFile(old)).toEqual(before);
  const all = await readAll(upgraded, "h");
  expect(all.points).toHaveLength(10);
  await upgraded.close();
  const again = await openStore(directory);
  expect(await readAll(again, "h")).toEqual(all);
  expect((await again.stats()).damage).toEqual([]);
});

it("reads a directory of format 3 with a segment of version 1, part of which is trimmed or handed over", async () => {
  const directory = await temporaryDirectory();
  const fixture = join(import.meta.dirname, "fixtures", "segments-1.tar.gz");
  await promisify(execFile)("tar", ["-xzf", fixture, "-C", directory]);
  const store = await openStore(directory);
  const written = ["a", "b"].flatMap((hostId) =>
    Array.from({ length: 60 }, (_, i) =>
      report(hostId, t0 + 2 * blockMs + i * 600_000, { up: 1, count: i * i, ratio: 1 / (i + 1) }),
    ),
  );
  const handedOverMs = blockStart("b", t0 + 6 * blockMs);
  const model = new MemoryStore();
  await model.open();
  await model.write(
    written.filter(
      ({ hostId, timestampMs }) => hostId !== "b" || blockStart("b", timestampMs) !== handedOverMs,
    ),
  );
  await model.trim(t0 + 4 * blockMs);
  expect(await contentsOf(store, ["a", "b"])).toEqual(await contentsOf(model, ["a", "b"]));
  expect(await store.stats()).toMatchObject({ damage: [], segments: { isConverting: false } });
});
