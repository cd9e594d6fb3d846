import { readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { expect, it } from "vitest";
import { Search } from "../src/query/search.ts";
import { createCaches, SegmentFile } from "../src/segments/segment-file.ts";
import { Segment } from "../src/segments/segment-list.ts";
import { report } from "./contents.ts";
import { openStore, t0, temporaryDirectory } from "./directory.ts";

/** A segment in which each of 600 hosts has `load`, and the first also has `up`. */
async function segmentWith(cacheBytes: number) {
  const directory = await temporaryDirectory();
  const store = await openStore(directory);
  const atMs = t0 + 7_200_000;
  await store.write(
    Array.from({ length: 600 }, (_, i) => report(`h${i}`, atMs, i === 0 ? { load: 1, up: 1 } : { load: 1 })),
  );
  await store.pack(Number.POSITIVE_INFINITY);
  await store.close();
  const folder = join(directory, "segments");
  const info = await SegmentFile.describe(folder, (await readdir(folder))[0]!);
  const segment = new Segment(new SegmentFile(folder, info, createCaches(cacheBytes, cacheBytes)));
  const hostsWith = async (value: string) => {
    const matchers = [
      { label: "__name__", type: "=", value } as const,
      { label: "instance", type: "=", value: "" } as const,
    ];
    const search = new Search({ matchers, range: { startMs: atMs, endMs: atMs } });
    await search.addSegments([segment]);
    return search.hosts().length;
  };
  return { file: segment.file, hostsWith, folder };
}

it("a search examines only the targets that have its metric", async () => {
  const { file, hostsWith } = await segmentWith(1e9);
  let examined = 0;
  const get = () => {
    examined++;
    return [];
  };
  for (const target of (await file.directory()).targets) Object.defineProperty(target, "labels", { get });
  expect([await hostsWith("up"), examined]).toEqual([1, 1]);
  expect(await hostsWith("load")).toBe(600);
});

it("a directory that is too large for the cache is shared while it is in use", async () => {
  const { file } = await segmentWith(0);
  const first = await file.directory();
  expect((await file.directory()) === first).toBe(true);
});

it("an evicted directory is not loaded again for a metric that it lacks", async () => {
  const { file, hostsWith } = await segmentWith(0);
  expect([await hostsWith("absent"), await hostsWith("up")]).toEqual([0, 1]);
  file.directory = () => Promise.reject(new Error("the directory was loaded"));
  expect(await hostsWith("absent")).toBe(0);
});

it("a file that was evicted has no cached indexes", async () => {
  const { file, folder } = await segmentWith(1e9);
  const { groups } = await file.directory();
  await file.groups(groups);
  await rm(folder, { recursive: true });
  expect(await file.groups(groups)).not.toContain(undefined);
  file.evict();
  expect(await file.groups(groups)).toEqual(groups.map(() => undefined));
});
