import { execFile } from "node:child_process";
import { open, readdir } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { blockMs, fragmentFromSamples, type Matcher, MemoryStore, seriesKey } from "@mon/store";
import { allTime } from "@mon/store/internal";
import {
  createCaches,
  FolderBlobs,
  Group,
  SegmentFile,
  ShapeKeys,
  ShapeNumbers,
  SnapshotReader,
  shapeOf,
} from "@mon/store-engine/internal";
import fc from "fast-check";
import { expect, it, vi } from "vitest";
import { seededCount } from "../../../tools/harness/seeded-count.ts";
import type { LevelStore } from "../src/index.ts";
import { collect } from "./contents.ts";
import { openStore, t0, temporaryDirectory } from "./directory.ts";

const seed = Number(process.env.SEED ?? 1);
const atMs = t0 + 2 * blockMs;
const indexAll = { options: { unindexedShapesMax: 0 } };
const is = (label: string, value: string): Matcher => ({ label, type: "=", value });

async function keysOf(store: Pick<MemoryStore, "series">, matchers: readonly Matcher[]): Promise<string[]> {
  const hosts = await collect(store.series({ matchers, range: allTime }));
  return hosts.flatMap(({ hostId, series }) => series.map((one) => `${hostId} ${seriesKey(one)}`));
}

async function segmentsOf(directory: string): Promise<SegmentFile[]> {
  const folder = join(directory, "segments");
  const infos = await Promise.all(
    (await readdir(folder)).map((name) => SegmentFile.describe(new FolderBlobs(folder), name)),
  );
  return infos.map((info) => new SegmentFile(new FolderBlobs(folder), info, createCaches(0, 0)));
}

/** Pods with three metrics each. Their long ids fill several groups, and several blocks of the index. */
function pods(hostId: string, count: number) {
  const samples = Array.from({ length: 3 * count }, (_, i) => {
    const pod = i % count;
    const labels = { id: `${pod}`.padEnd(300, "/x"), instance: hostId, namespace: `team-${pod % 5}` };
    return { name: `m${Math.floor(i / count)}`, labels, value: i };
  });
  return fragmentFromSamples(hostId, atMs, samples);
}

async function storeWithPods() {
  const directory = await temporaryDirectory();
  const store = await openStore(directory, indexAll);
  const small = [{ name: "m1", labels: { job: "small", namespace: "own" }, value: 1 }];
  await store.write([pods("node", 1_000), fragmentFromSamples("other", atMs, small)]);
  await store.pack(Number.POSITIVE_INFINITY);
  return { directory, store };
}

/** These texts sort differently as UTF-8, as UTF-16 and in JSON, and some contain the syntax of keys. */
const text = fc.constantFrom("a", "ab", "a b", "b", '"', '","', "\\", "]", "\n", "é", "\uffff", "😀");
const labelNames = ["a", "ab", "b", "instance"];
const labels = fc.dictionary(fc.constantFrom(...labelNames), text, { noNullPrototype: true });
const series = fc.record({ hostId: fc.constantFrom("h1", "h2"), name: text, labels });
const matcher = fc.oneof(
  fc.record({
    label: fc.constantFrom("__name__", "absent", ...labelNames),
    type: fc.constantFrom("=" as const, "!=" as const),
    value: fc.oneof(text, fc.constant("")),
  }),
  fc.record({
    label: fc.constantFrom("__name__", "absent", ...labelNames),
    type: fc.constantFrom("=~" as const, "!~" as const),
    value: fc.constantFrom(".*", ".+", "a|b", "a|", "a.*", "a.*|", "[^a]+", ""),
  }),
);

it("finds the series and label values that a store in memory finds, in segments, in the head and in a snapshot", async () => {
  await fc.assert(
    fc.asyncProperty(
      fc.array(fc.array(series, { minLength: 10, maxLength: 40 }), { minLength: 2, maxLength: 5 }),
      fc.array(fc.array(matcher, { minLength: 1, maxLength: 3 }), { minLength: 40, maxLength: 40 }),
      async (writes, selectors) => {
        const model = new MemoryStore();
        await model.open();
        await using store = await openStore(await temporaryDirectory(), indexAll);
        for (const [index, write] of writes.entries()) {
          await store.pack(Number.POSITIVE_INFINITY);
          const fragments = [...Map.groupBy(write, ({ hostId }) => hostId)].map(([hostId, some]) => {
            const distinct = new Map(
              some.map((one) => [JSON.stringify([one.name, Object.entries(one.labels).sort()]), one]),
            );
            const samples = [...distinct.values()].map((one) => ({ ...one, value: 1 }));
            return fragmentFromSamples(hostId, atMs + index, samples);
          });
          await Promise.all([store.write(fragments), model.write(fragments)]);
        }
        const reader = new SnapshotReader();
        for (const [index, matchers] of selectors.entries()) {
          const expected = await keysOf(model, matchers);
          expect(await keysOf(store, matchers)).toEqual(expected);
          const snapshot = (await store.snapshot({ selectors: [matchers], range: allTime }))!;
          expect(await keysOf(reader.open(structuredClone(snapshot.data)), matchers)).toEqual(expected);
          snapshot.release([]);
          const label = ["__name__", ...labelNames][index % 5]!;
          const values = (await collect(model.series({ matchers }))).flatMap((host) =>
            host.series.flatMap((one) =>
              label === "__name__" ? one.name : (one.labels.find(({ name }) => name === label)?.value ?? []),
            ),
          );
          const found = await store.labelValues(label, { matchers, range: allTime });
          expect(found?.toSorted()).toEqual([...new Set(values)].sort());
        }
      },
    ),
    { seed, numRuns: seededCount(5, 100) },
  );
});

it("orders numbered shapes as their keys", () => {
  fc.assert(
    fc.property(fc.array(series, { maxLength: 30 }), (drawn) => {
      const shapes = new ShapeNumbers();
      const expected: string[] = [];
      for (const { name, labels: byName } of drawn) {
        const own = Object.keys(byName)
          .sort()
          .map((label) => ({ name: label, value: byName[label]! }));
        expected[shapes.numberOf({ name, labels: own })] = shapeOf({ name, labels: own }).key;
      }
      const keys = new ShapeKeys(shapes);
      expect(expected.map((_, shape) => keys.partOf(shape).key)).toEqual(expected);
      expect([...keys.ranks]).toEqual(expected.map((key) => expected.toSorted().indexOf(key)));
    }),
    { seed },
  );
});

it("loads only the groups that have matching shapes, or a value that is not confirmed yet", async () => {
  const { directory, store: first } = await storeWithPods();
  await first.close();
  const { groups, labels: index } = await (await segmentsOf(directory))[0]!.directory();
  expect([groups.length, index!.spansOf("id").length]).toEqual([5, 3]);
  using decode = vi.spyOn(Group, "decode");
  const measure = async (read: (store: LevelStore) => Promise<readonly string[] | undefined>) => {
    await using store = await openStore(directory, indexAll);
    decode.mockClear();
    return { found: (await read(store))?.length, groups: decode.mock.calls.length };
  };

  expect(await measure((store) => keysOf(store, [is("job", "small")]))).toEqual({ found: 1, groups: 1 });
  const last = is("id", "999".padEnd(300, "/x"));
  expect(await measure((store) => keysOf(store, [last]))).toEqual({ found: 3, groups: 3 });
  expect(await measure((store) => keysOf(store, [is("id", "")]))).toEqual({ found: 1, groups: 1 });
  expect(await measure((store) => store.labelValues("namespace", { range: allTime }))).toEqual({
    found: 6,
    groups: 2,
  });
});

it("leaves out the values of series that are outside the range, trimmed or deleted", async () => {
  const store = await openStore(await temporaryDirectory(), indexAll);
  const pod = (value: string, hour: number, minute = 0) =>
    fragmentFromSamples("node", t0 + hour * blockMs + minute * 60_000, [
      { name: "up", labels: { pod: value }, value: 1 },
    ]);
  await store.write([
    pod("old", 2),
    pod("ended", 6),
    pod("deleted", 10),
    pod("live", 10, -1),
    pod("live", 10, 1),
  ]);
  await store.pack(Number.POSITIVE_INFINITY);
  const valuesFrom = async (startMs: number) =>
    (await store.labelValues("pod", { range: { ...allTime, startMs } }))?.toSorted();

  expect(await valuesFrom(t0 + 9 * blockMs)).toEqual(["deleted", "live"]);
  await store.trim(t0 + 4 * blockMs);
  await store.deleteSamples({ selectors: [[is("pod", "deleted")]], range: allTime });
  expect(await valuesFrom(0)).toEqual(["ended", "live"]);
  // Only the pages show whether a series has samples left in an hour of which a part is deleted.
  await store.deleteSamples({
    selectors: [[is("pod", "live")]],
    range: { startMs: 0, endMs: t0 + 10 * blockMs },
  });
  expect(await valuesFrom(0)).toBeUndefined();
});

it("scans a segment whose index is damaged, and rebuilds the index after a verification (P7)", async () => {
  const { directory, store: first } = await storeWithPods();
  const selectors = [[is("job", "small")], [is("namespace", "team-1")], [is("id", "")]];
  const readAll = async (store: LevelStore) => ({
    keys: await Promise.all(selectors.map((matchers) => keysOf(store, matchers))),
    values: (await store.labelValues("namespace", { range: allTime }))?.toSorted(),
    missing: (await collect(store.select({ matchers: selectors[0]!, range: allTime }))).flatMap(
      ({ missing }) => missing,
    ),
  });
  const expected = await readAll(first);
  await first.close();
  const [segment] = await segmentsOf(directory);
  {
    await using file = await open(join(directory, "segments", segment!.info.name), "r+");
    for (const { at } of (await segment!.directory()).labels!.spans) await file.write("damage", at + 1);
  }

  const store = await openStore(directory, indexAll);
  expect(await readAll(store)).toEqual(expected);
  expect((await store.verify({ bytesPerSecondMax: 2 ** 40 })).damage).toEqual([
    expect.stringContaining("the label index is damaged"),
  ]);
  await expect.poll(async () => (await store.stats()).damage).toEqual([]);
  expect((await store.verify({ bytesPerSecondMax: 2 ** 40 })).damage).toEqual([]);
  expect(await readAll(store)).toEqual(expected);
  expect(await store.lossRecords()).toEqual([]);
});

async function unpack(fixture: string): Promise<string> {
  const directory = await temporaryDirectory();
  await promisify(execFile)("tar", ["-xzf", join(import.meta.dirname, "fixtures", fixture), "-C", directory]);
  return directory;
}

it("indexes a large segment of an earlier release in the background, and examines a small one only once", async () => {
  const small = await unpack("summaries.tar.gz");
  const names = await readdir(join(small, "segments"));
  using readGroup = vi.spyOn(SegmentFile.prototype, "readGroup");
  for (const isExamined of [true, false]) {
    readGroup.mockClear();
    await using store = await openStore(small);
    await store.pack(Number.NEGATIVE_INFINITY);
    expect(readGroup.mock.calls.length > 0).toBe(isExamined);
  }
  expect(await readdir(join(small, "segments"))).toEqual(names);

  const large = await unpack("summaries.tar.gz");
  const store = await openStore(large, indexAll);
  await expect.poll(() => readdir(join(large, "segments"))).not.toContain(names[0]);
  for (const file of await segmentsOf(large)) expect((await file.directory()).labels).toBeDefined();
  expect(await keysOf(store, [])).toEqual(await keysOf(await openStore(small), []));
});

it("reads the label index of a stored directory (R6)", async () => {
  const directory = await unpack("label-index.tar.gz");
  const store = await openStore(directory);
  using labelBlock = vi.spyOn(SegmentFile.prototype, "labelBlock");
  expect(await keysOf(store, [is("namespace", "team-3"), is("__name__", "m2")])).toHaveLength(200);
  expect(await keysOf(store, [is("job", "small")])).toEqual(['other m1{job="small",namespace="own"}']);
  expect(await store.labelValues("id", { range: allTime })).toHaveLength(1_000);
  expect(labelBlock).toHaveBeenCalled();
  expect((await store.verify({ bytesPerSecondMax: 2 ** 40 })).damage).toEqual([]);
});
