import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { blockMs, blockStart, FoldedSum, type HostRuns } from "@mon/store";
import { allTime, Expiry, SeriesRetention } from "@mon/store/internal";
import { SnapshotReader } from "@mon/store-engine/internal";
import { expect, it } from "vitest";
import type { LevelStore } from "../src/index.ts";
import { collect, readAll, report } from "./contents.ts";
import { openStore, t0, temporaryDirectory } from "./directory.ts";

const hostId = "web-1";
const dayMs = 24 * blockMs;
/** Two days, with four samples an hour. */
const history = Array.from({ length: 192 }, (_, step) =>
  report(hostId, t0 + (step * blockMs) / 4, { debug: Math.sin(step), up: 1 }),
);

/** Returns an expiry that drops the first hours of a metric. */
function expiryOf(hours: number, name = "debug"): Expiry {
  const rules = [
    { selectors: [[{ label: "__name__", type: "=~" as const, value: `${name}s?` }]], retentionMs: dayMs },
  ];
  return new Expiry(new SeriesRetention([{ retentionMs: 400 * dayMs, rules }]), t0 + dayMs + hours * blockMs);
}

async function setUp(fragments = history) {
  const directory = await temporaryDirectory();
  const state: { expiry: Expiry | undefined; nowMs: number } = { expiry: undefined, nowMs: t0 };
  const open = () => openStore(directory, { expiry: () => state.expiry, now: () => state.nowMs });
  const store = await open();
  await store.write(fragments);
  await store.pack(allTime.endMs);
  return { store, state, open, files: () => readdir(join(directory, "segments")) };
}

async function countsOf(hosts: AsyncIterable<HostRuns>): Promise<Record<string, number>> {
  const runs = (await collect(hosts)).flatMap((host) => host.runs);
  return Object.fromEntries(runs.map(({ series, values }) => [series.name, values.length]));
}

function stored(store: LevelStore): Promise<Record<string, number>> {
  return countsOf(store.select({ range: allTime }));
}

it("hides expired samples from reads, snapshots and listings, and invalidates cached results", async () => {
  const { store, state } = await setUp();
  const { last } = store.changes;
  state.expiry = expiryOf(10);
  expect(store.changes.changedAfter(last)).toBeUndefined();
  expect(await stored(store)).toEqual({ debug: 152, up: 192 });
  expect((await readAll(store, hostId)).points).toHaveLength(152 + 192);
  const snapshot = (await store.snapshot({ selectors: [[]], range: allTime }))!;
  const inWorker = new SnapshotReader().open(structuredClone(snapshot.data));
  expect(await countsOf(inWorker.select({ range: allTime }))).toEqual({ debug: 152, up: 192 });
  snapshot.release([]);
  const range = { startMs: t0, endMs: t0 + 10 * blockMs - 1 };
  expect(await collect(store.series({ range }))).toMatchObject([{ series: [{ name: "up" }] }]);
});

it("rewrites a segment once when a cutoff has passed it, and not for rules that affect none of its series", async () => {
  const { store, state, open, files } = await setUp();
  state.expiry = expiryOf(26);
  const { bytesBefore, bytesAfter } = await store.pack(allTime.endMs);
  expect(bytesAfter).toBeLessThan(bytesBefore);
  await store.close();
  const reopened = await open();
  const names = await files();
  for (const expiry of [expiryOf(27), expiryOf(40), expiryOf(100, "other"), undefined]) {
    state.expiry = expiry;
    await reopened.pack(allTime.endMs);
    expect(await files()).toEqual(names);
  }
  const secondDayMs = blockStart(hostId, t0 + 25 * blockMs - 1);
  expect(await stored(reopened)).toEqual({
    debug: history.filter(({ timestampMs }) => timestampMs >= secondDayMs).length,
    up: 192,
  });
});

it("removes series and hosts without samples from the catalogue, whether they are evicted or in the journal", async () => {
  const { store, state, open } = await setUp();
  state.nowMs += 10 * dayMs;
  await store.pack(allTime.endMs);
  await store.write([report("test-1", t0, { debug: 1 })]);
  expect(await store.stats()).toMatchObject({ hosts: 2, hostsInMemory: 1 });
  state.expiry = expiryOf(47);
  expect(await store.trim(0)).toMatchObject({ hostsRemoved: 1, seriesRemoved: 1 });
  expect((await readAll(store, "test-1")).points).toEqual([]);
  state.expiry = expiryOf(48);
  expect(await store.trim(0)).toMatchObject({ hostsRemoved: 0, seriesRemoved: 1 });
  await store.pack(allTime.endMs);
  await store.close();
  const reopened = await open();
  expect(await collect(reopened.series({}))).toMatchObject([{ hostId, series: [{ name: "up" }] }]);
  expect(await reopened.latest([hostId])).toMatchObject([{ samples: [{ name: "up" }] }]);
});

it("keeps the cached checksums equal to those of the visible samples as the cutoff moves", async () => {
  const { store, state } = await setUp();
  for (const expiry of [undefined, expiryOf(3), expiryOf(4), expiryOf(30), expiryOf(5, "up"), undefined]) {
    state.expiry = expiry;
    for (const partition of await collect(store.partitions())) {
      const startMs = partition.blockStartMs;
      const sum = new FoldedSum();
      for await (const { columns } of store.read({ hostId, startMs, endMs: startMs + blockMs - 1 }))
        for (const column of columns) sum.add(column);
      expect(await store.cachedChecksum(partition)).toBe(sum.toString());
    }
  }
});

it.each(["source", "target"] as const)("copies no samples that have expired in the %s", async (side) => {
  const sides = { source: await setUp(), target: await setUp([]) };
  const { source, target } = sides;
  if (side === "target") await source.store.write([report(hostId, t0 + 1, { debug: 1 })]);
  sides[side].state.expiry = expiryOf(10);
  for (const partition of await collect(source.store.partitions()))
    await target.store.addPieces(partition, await collect(source.store.pieces(partition)));
  target.state.expiry = undefined;
  expect(await stored(target.store)).toEqual({ debug: 152, up: 192 });
});
