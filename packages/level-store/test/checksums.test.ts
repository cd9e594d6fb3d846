import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { blockMs, blockStart, type Fragment, fragmentFromSamples, type Sample } from "@mon/store";
import { unknownChecksum } from "@mon/store/internal";
import fc from "fast-check";
import { expect, it } from "vitest";
import { columnFragmentOf } from "../../../tools/harness/column-fragment.ts";
import type { LevelStore } from "../src/index.ts";
import { collect, removePieces } from "./contents.ts";
import { flushAll, openStore, t0, temporaryDirectory } from "./directory.ts";

const startMs = blockStart("a", t0 + blockMs);
const partition = { hostId: "a", blockStartMs: startMs };
const sample: Sample = { name: "m", kind: 1, labels: [], flags: 0, value: 1 };
const reportOf = (changed: Partial<Sample> = {}, atMs = startMs) =>
  fragmentFromSamples("a", atMs, [{ ...sample, ...changed }]);

async function checksumsOf(
  store: LevelStore,
  hostIds = ["a"],
  boundsMs = [startMs, startMs + blockMs, startMs + 9 * blockMs],
) {
  return [...(await store.checksums({ hostIds, boundsMs }))];
}

async function storeWith(fragments: readonly Fragment[]): Promise<LevelStore> {
  const store = await openStore(await temporaryDirectory());
  await store.write(fragments);
  return store;
}

it("equal samples have equal checksums as reports, as columns, and in flushed and merged segments (R26)", async () => {
  const value = fc.oneof(
    fc.constantFrom(0, -0, 0.1, 7, Number.POSITIVE_INFINITY),
    fc.double({ noNaN: true }),
  );
  const rows = fc.array(fc.tuple(value, value), { minLength: 4, maxLength: 30 });
  await fc.assert(
    fc.asyncProperty(rows, fc.boolean(), fc.nat(3), async (values, isScrape, flushedRows) => {
      const labels = isScrape ? [{ name: "instance", value: "a:9100" }] : [];
      const reports = values.map(([m, n], i) =>
        fragmentFromSamples("a", startMs + 1_200_001 * i, [
          { ...sample, labels, value: m },
          { ...sample, labels, name: "n", flags: 1, value: n },
        ]),
      );
      await using inHead = await storeWith(reports.toReversed());
      const expected = await checksumsOf(inHead);
      expect(expected).not.toContain(0n);
      expect(expected).not.toContain(unknownChecksum);

      const blocks = Map.groupBy(reports, ({ timestampMs }) => blockStart("a", timestampMs));
      await using inColumns = await storeWith(
        Array.from(blocks.values(), (some) => (some.length > 1 ? columnFragmentOf(some) : some[0]!)),
      );
      expect(await checksumsOf(inColumns)).toEqual(expected);

      await using mixed = await storeWith(reports.slice(0, flushedRows + 1));
      await flushAll(mixed);
      for (const report of reports.slice(flushedRows + 1)) {
        expect(await checksumsOf(mixed)).toHaveLength(2);
        await mixed.write([report]);
      }
      expect(await checksumsOf(mixed)).toEqual(expected);
      await mixed.write(reports);
      await mixed.pack(t0 + 100 * blockMs);
      expect(await checksumsOf(mixed)).toEqual(expected);
    }),
    { numRuns: 10 },
  );
});

it("a checksum depends on the series, the timestamp, the bits of the value and the flags", async () => {
  const reports = [
    reportOf(),
    reportOf({}, startMs + 1),
    reportOf({}, startMs + blockMs),
    reportOf({ name: "n" }),
    reportOf({ labels: [{ name: "instance", value: "b" }] }),
    reportOf({ value: 1 + Number.EPSILON }),
    reportOf({ flags: 1 }),
    reportOf({ value: Number.NaN }),
    reportOf({ value: Number.NaN, nan: { high: 0x7ff0_0000, low: 2 } }),
  ];
  const found = new Set<bigint | undefined>();
  for (const report of reports)
    found.add((await checksumsOf(await storeWith([report]), ["a"], [t0, t0 + 9 * blockMs]))[0]);
  expect(found.size).toBe(reports.length);
});

it("a partition that was handed over counts on its new store, once its chunk is converted, and no longer on the old one", async () => {
  const source = await storeWith([reportOf(), reportOf({}, startMs + blockMs)]);
  await flushAll(source);
  const [first, second] = await checksumsOf(source);
  const pieces = await collect(source.pieces(partition));
  const target = await openStore(await temporaryDirectory(), { wait: () => new Promise(() => {}) });
  await target.pack(t0);
  await target.addPieces(partition, pieces);
  expect(await checksumsOf(target)).toEqual([unknownChecksum, 0n]);
  await target.pack(t0);
  expect(await checksumsOf(target)).toEqual([first, 0n]);
  await removePieces(source, partition, pieces);
  expect(await checksumsOf(source, ["other", "a"])).toEqual([0n, 0n, 0n, second]);
});

it("a partition that was handed over from the journal no longer counts", async () => {
  const store = await storeWith([reportOf(), reportOf({}, startMs + blockMs)]);
  const [, second] = await checksumsOf(store);
  await removePieces(store, partition, await collect(store.pieces(partition)));
  expect(await checksumsOf(store)).toEqual([0n, second]);
});

it("deleted samples never count", async () => {
  const store = await storeWith([reportOf(), reportOf({}, startMs + 1)]);
  await store.deleteSamples({ selectors: [[]], range: { startMs: startMs + 1, endMs: startMs + 1 } });
  expect(await checksumsOf(store)).toEqual([unknownChecksum, 0n]);
  await store.pack(t0);
  expect(await checksumsOf(store)).toEqual(await checksumsOf(await storeWith([reportOf()])));
});

it("a segment of an earlier release is rewritten when its checksums are wanted", async () => {
  const directory = await temporaryDirectory();
  await promisify(execFile)("tar", [
    "-xzf",
    join(import.meta.dirname, "fixtures", "summaries.tar.gz"),
    "-C",
    directory,
  ]);
  const store = await openStore(directory);
  const hostIds = (await store.hosts({ limit: 1 })).map(({ hostId }) => hostId);
  const ofDay = () => checksumsOf(store, hostIds, [t0, t0 + 24 * blockMs]);
  expect(await ofDay()).toEqual([unknownChecksum]);
  await expect.poll(ofDay).not.toEqual([unknownChecksum]);
  // The hash is part of the format.
  expect(await ofDay()).toMatchInlineSnapshot(`
    [
      18089881202650139592n,
    ]
  `);
});
