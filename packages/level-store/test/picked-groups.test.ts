import { readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import {
  createCaches,
  FolderBlobs,
  Group,
  Search,
  Segment,
  SegmentFile,
  SeriesReader,
} from "@mon/store-engine/internal";
import { expect, it, vi } from "vitest";
import { collect, report } from "./contents.ts";
import { flushAll, openStore, t0, temporaryDirectory } from "./directory.ts";

const atMs = t0 + 7_200_000;
const range = { startMs: atMs, endMs: atMs };

/** A segment of 600 hosts, of which the even ones also have `swap`. Its index cache holds the directory, but no whole group. */
async function fleet() {
  const directory = await temporaryDirectory();
  const store = await openStore(directory);
  await store.write(
    Array.from({ length: 600 }, (_, n) =>
      report(`h${n}`, atMs, { load: n, ...(n % 2 === 0 && { swap: -n }) }),
    ),
  );
  await flushAll(store);
  await store.close();
  const folder = join(directory, "segments");
  const info = await SegmentFile.describe(new FolderBlobs(folder), (await readdir(folder))[0]!);
  const caches = createCaches(1e6, 1e9);
  const add = caches.indexes.add.bind(caches.indexes);
  const segment = new Segment(new SegmentFile(new FolderBlobs(folder), info, caches));
  await segment.file.directory();
  caches.indexes.add = (bytes, evict) => (bytes > 5_000 ? evict() : add(bytes, evict));
  const select = async (...hostIds: string[]) => {
    const matchers = [{ label: "__name__", type: "=~", value: "load|swap" } as const];
    const search = new Search({ matchers, hostIds, range });
    await search.addSegments([segment]);
    const wanted = [...search.hosts()].map((host) => ({ host, series: () => search.seriesOf(host) }));
    const parts = await collect(new SeriesReader(range, search.missing).read(wanted));
    const samples = parts.flatMap(({ hostId, series }) =>
      series.map((one) => `${hostId} ${one.series.name} ${one.values}`),
    );
    return [...search.missing, ...samples];
  };
  return { file: segment.file, folder, select };
}

it("repeats a query for few hosts without decoding the indexes of all hosts", async () => {
  const { select } = await fleet();
  const expected = ["h10 load 10", "h10 swap -10", "h333 load 333"];
  expect(await select("h10", "h333")).toEqual(expected);
  using decode = vi.spyOn(Group, "decode");
  expect(await select("h10", "h333")).toEqual(expected);
  expect(decode).not.toHaveBeenCalled();
});

it("does not use the extents that it has cached for one host for other hosts", async () => {
  const { select } = await fleet();
  expect(await select("h333")).toEqual(["h333 load 333"]);
  expect(await select("h334")).toEqual(["h334 load 334", "h334 swap -334"]);
  expect(await select("h333", "h334")).toHaveLength(3);
  expect(await select(...Array.from({ length: 600 }, (_, n) => `h${n}`))).toHaveLength(900);
});

it("names the loss of a file after the extents of a host were evicted", async () => {
  const { file, folder, select } = await fleet();
  await select("h10");
  await rm(folder, { recursive: true });
  file.evict();
  expect(await select("h10")).toEqual([expect.stringContaining("may be missing")]);
});
