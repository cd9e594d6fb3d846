import { readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import type { DirectoryRecord } from "@mon/store-engine/internal";
import {
  createCaches,
  Directory,
  FolderBlobs,
  partOf,
  Search,
  Segment,
  SegmentFile,
  scrub,
  TargetTable,
} from "@mon/store-engine/internal";
import { expect, it, vi } from "vitest";
import { collect, report } from "./contents.ts";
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
  const info = await SegmentFile.describe(new FolderBlobs(folder), (await readdir(folder))[0]!);
  const segment = new Segment(
    new SegmentFile(new FolderBlobs(folder), info, createCaches(cacheBytes, cacheBytes)),
  );
  const hostsWith = async (value: string) => {
    const matchers = [
      { label: "__name__", type: "=", value } as const,
      { label: "instance", type: "=", value: "" } as const,
    ];
    const search = new Search({ matchers, range: { startMs: atMs, endMs: atMs } });
    await search.addSegments([segment]);
    return [...search.hosts()].length;
  };
  return { segment, file: segment.file, hostsWith, folder };
}

it("a search examines only the targets that have its metric", async () => {
  const { file, hostsWith } = await segmentWith(1e9);
  const decode = vi.spyOn((await file.directory()).targets, "at");
  expect(await hostsWith("up")).toBe(1);
  expect(new Set(decode.mock.calls.flat()).size).toBe(1);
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

it("a verification caches no indexes", async () => {
  const { segment, file, folder } = await segmentWith(1e9);
  expect(await scrub(segment, async () => {})).toBeUndefined();
  const { groups } = await file.directory();
  await rm(folder, { recursive: true });
  expect(await file.groups(groups)).toEqual(groups.map(() => undefined));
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

it("a file is evicted after two minutes without a search for one of its metrics", async () => {
  const { file, hostsWith } = await segmentWith(1e9);
  const evict = vi.spyOn(file, "evict");
  for (const [minute, metric] of ["load", "load", "load", "absent", "absent"].entries()) {
    await hostsWith(metric);
    file.evictIfIdle(minute * 60_000);
    expect(evict).toHaveBeenCalledTimes(minute < 4 ? 0 : 1);
  }
  expect(await hostsWith("load")).toBe(600);
});

it("packing evicts the segments that have been idle", async () => {
  let nowMs = t0;
  const store = await openStore(await temporaryDirectory(), { now: () => nowMs });
  await store.write([report("a", t0, { load: 1 })]);
  using evict = vi.spyOn(SegmentFile.prototype, "evict");
  await store.pack(Number.POSITIVE_INFINITY);
  expect(evict).not.toHaveBeenCalled();
  nowMs += 120_000;
  await store.pack(Number.POSITIVE_INFINITY);
  expect(evict).toHaveBeenCalledOnce();
});

it("a search of the head pauses sooner when the series are long", async () => {
  const turnsFor = async (length: number) => {
    const store = await openStore(await temporaryDirectory());
    const values = (batch: number) =>
      Array.from({ length: 100 }, (_, i) => [`m${batch}_${i}`.padEnd(length, "x"), 1]);
    await store.write(
      Array.from({ length: 10 }, (_, i) => report("a", t0 + i, Object.fromEntries(values(i)))),
    );
    // A search checks the signal after each pause.
    const { signal } = new AbortController();
    const check = vi.spyOn(signal, "throwIfAborted");
    const matchers = [{ label: "absent", type: "=", value: "1" } as const];
    await collect(store.select({ matchers, range: { startMs: t0, endMs: t0 + 10 }, signal }));
    return check.mock.calls.length;
  };
  expect(await turnsFor(2_000)).toBeGreaterThan(await turnsFor(20));
});

it("a query that reads more than the cache holds caches only its first blocks", async () => {
  const { file, folder } = await segmentWith(1e6);
  const [first, second] = file.trailers;
  expect((await file.fileBlocks([first!], 500_000)).size).toBe(1);
  expect((await file.fileBlocks([second!], 900_000)).size).toBe(1);
  await rm(folder, { recursive: true });
  expect([...(await file.fileBlocks(file.trailers)).keys()]).toEqual([first!.at]);
});

it("a directory restores its targets and hosts from their bytes", () => {
  const values = ['"é', "a\\b", '],"hosts":[', "instance", "plain"].sort();
  const ofA = values.map((value) =>
    partOf("a", [
      { name: "host", value },
      { name: "instance", value: "x" },
    ]),
  );
  const parts = [partOf("0-gone", []), ...ofA, partOf("a.b", []), partOf("gone", [])];
  const record: DirectoryRecord = {
    version: 1,
    startHour: -1,
    hours: 2,
    level: 0,
    targets: parts.map(({ key }) => key),
    hosts: [
      ["a", 3, -5, 70, 9],
      ["a.b", 2, 3_600_000, 3_600_001, 11],
    ],
    timesAt: 0,
    groups: [],
  };
  const { targets, hosts, times } = new Directory(Buffer.from(JSON.stringify(record)));

  expect(parts.map((_, index) => targets.at(index))).toEqual(parts);
  expect([...hosts.values()]).toMatchObject([
    { hostId: "a", hours: 3, minMs: -5, maxMs: 70, firstTarget: 1, endTarget: 6 },
    { hostId: "a.b", hours: 2, minMs: 3_600_000, maxMs: 3_600_001, firstTarget: 6, endTarget: 7 },
  ]);
  expect([...times.lengths]).toEqual([9, 11]);
  expect(["a.b", "a.", "gone"].map((hostId) => hosts.get(hostId)?.index)).toEqual([1, undefined, undefined]);
  expect([hosts.ofTarget(0), hosts.ofTarget(7)]).toEqual([undefined, undefined]);
  for (const [index, value] of values.entries())
    expect(targets.withValues("host", new Set([value]))).toEqual([1 + index]);
  expect(targets.withValues("instance", new Set(["x"]))).toEqual([1, 2, 3, 4, 5]);
});

it("a table of targets has the keys of their parts, and orders them as strings", () => {
  const values = ["b", "a", "a b", '"', "\\", "\n", "é", "\uffff", "\u{1f600}", "x".repeat(2_000)];
  const parts = values.map((value) => partOf("h", [{ name: "instance", value }]));
  const table = new TargetTable();
  for (const { name, labels } of parts) table.numberOf(name, [...labels, { name: "job", value: "x" }]);
  expect(parts.map((_, number) => table.at(number))).toEqual(parts);
  const sorted = parts.map(({ key }) => key).sort();
  expect([...table.ranks()]).toEqual(parts.map(({ key }) => sorted.indexOf(key)));
});
