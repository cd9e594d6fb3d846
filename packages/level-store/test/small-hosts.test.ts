import { type Fragment, fragmentFromSamples, type Matcher, type SeriesSelector } from "@mon/store";
import { allTime, LabelTally, meteredReads, textOf } from "@mon/store/internal";
import { GenerationIndex, SegmentFile, StoredHosts } from "@mon/store-engine/internal";
import { describe, expect, it, vi } from "vitest";
import { liveHeapBytes } from "../../../tools/harness/live-heap.ts";
import type { LevelStore } from "../src/index.ts";
import { collect } from "./contents.ts";
import { openStore, retireAtOnce, t0, temporaryDirectory } from "./directory.ts";

const hourMs = 3_600_000;
const is = (label: string, value: string): Matcher => ({ label, type: "=", value });

function device(number: number, timestampMs = t0, instance = `device-${number}`): Fragment {
  const labels = { instance, site: `site-${number % 7}` };
  const samples = ["battery", "signal"].map((name) => ({ name, labels, value: number }));
  return fragmentFromSamples(`device-${number}`, timestampMs, samples);
}

const devices = (count: number): Fragment[] => Array.from({ length: count }, (_, number) => device(number));

function accountOf(bytesMax = Number.POSITIVE_INFINITY) {
  const account = {
    held: 0,
    peak: 0,
    refusal: new Error("too large"),
    hold(bytes: number): void {
      if (account.held + bytes > bytesMax) throw account.refusal;
      account.held += bytes;
      account.peak = Math.max(account.peak, account.held);
    },
    release(bytes: number): void {
      account.held -= bytes;
    },
    [Symbol.dispose]() {},
  };
  return account;
}

describe.each(["head", "segments"])("many small hosts in the %s", (where) => {
  const count = 5_000;
  async function filled(...further: Fragment[]): Promise<LevelStore> {
    const store = await openStore(await temporaryDirectory());
    await store.write([...devices(count), ...further]);
    if (where === "segments") await store.pack(allTime.endMs);
    return store;
  }

  it("are read in order, and each is charged to the query", async () => {
    const store = await filled();
    using added = vi.spyOn(GenerationIndex.prototype, "add");
    const memory = accountOf();
    const read: string[] = [];
    for await (const { hostId, runs, release } of store.select({
      range: allTime,
      matchers: [is("__name__", "signal")],
      memory,
    })) {
      read.push(`${hostId} ${runs.map(({ series, values }) => `${textOf(series, "instance")} ${values}`)}`);
      release?.();
    }
    expect(read).toEqual(Array.from({ length: count }, (_, n) => `device-${n} device-${n} ${n}`).sort());
    expect(memory.peak / count).toBeGreaterThan(100);
    expect(memory.peak / count).toBeLessThan(300);
    expect(memory.held).toBe(0);
    const index = added.mock.contexts[0] as GenerationIndex | undefined;
    expect((index?.memoryBytes ?? 0) / count).toBeLessThan(180);
  });

  it("are refused before the first result, also for a reader without an account", async () => {
    const reads = meteredReads(await filled(), () => accountOf(50 * count));
    await expect(reads.select({ range: allTime })[Symbol.asyncIterator]().next()).rejects.toThrow(
      "too large",
    );
    await expect(collect(reads.series({ range: allTime }))).rejects.toThrow(/^too large$/);
    await expect(reads.targets({ range: allTime })).rejects.toThrow(/^too large$/);
    await expect(reads.targets({})).rejects.toThrow("too large");
  });

  it("list only the targets whose instance is shared", async () => {
    const unlabelled = fragmentFromSamples("bare", t0, [{ name: "battery", value: 1 }]);
    const store = await filled(device(count, t0, "device-7"), device(count + 1, t0, "bare"), unlabelled);
    const [first] = await collect(store.select({ range: allTime }));
    expect(first!.sharedTargets!.map(({ hostId }) => hostId).sort()).toEqual([
      "bare",
      `device-${count}`,
      `device-${count + 1}`,
      "device-7",
    ]);
    expect(first!.targets).toHaveLength(count + 3);
  });

  it("do not list a host that has its id as the instance in both forms, but for different metrics", async () => {
    const unlabelled = (hostId: string, name: string) =>
      fragmentFromSamples(hostId, t0 + 1, [{ name, value: 1 }]);
    const store = await filled(unlabelled("device-1", "mon_host_up"), unlabelled("device-2", "signal"));
    await store.write([unlabelled("device-3", "mon_host_up"), unlabelled("device-4", "battery")]);
    const [first] = await collect(store.select({ range: allTime }));
    expect(first!.sharedTargets!.map(({ hostId }) => hostId).sort()).toEqual([
      "device-2",
      "device-2",
      "device-4",
      "device-4",
    ]);
  });
});

describe.each([
  ["in memory", {}],
  ["evicted", { hostIdleMs: 1 }],
  ["with retired series", { ...retireAtOnce, retireSilentMs: hourMs / 2 }],
])("lists without a range, of hosts %s,", (state, options) => {
  async function filled(): Promise<LevelStore> {
    let nowMs = t0 + hourMs;
    const store = await openStore(await temporaryDirectory(), { now: () => nowMs, options });
    const ended = (hostId: string, labels: Record<string, string>) =>
      fragmentFromSamples(hostId, t0 - hourMs, [{ name: "ended", labels, value: 1 }]);
    await store.write([
      ended("device-1", { instance: "device-1", pod: "a" }),
      ended("device-2", { instance: "device-2:80", host: "b" }),
      // The series of these two hosts are one in PromQL.
      ended("device-3", { instance: "shared" }),
      ended("device-4", { instance: "shared" }),
      ...devices(300),
    ]);
    await store.pack(allTime.endMs);
    nowMs += 1_000;
    await store.pack(allTime.endMs);
    if (state === "with retired series") expect((await store.stats()).retiredSeries).toBe(4);
    return store;
  }

  const selectors: SeriesSelector[] = [
    {},
    { matchers: [is("site", "site-2")] },
    { matchers: [is("__name__", "ended")] },
  ];
  const sorted = (texts: Iterable<string>): string[] => [...new Set(texts)].sort();

  it("equal those of the listed series, and read no host back", async () => {
    const store = await filled();
    for (const selector of selectors) {
      const all = (await collect(store.series(selector))).flatMap(({ hostId, series }) =>
        series.map((one) => ({ hostId, ...one })),
      );
      using readBack = vi.spyOn(StoredHosts.prototype, "read");
      const stored = await collect(store.series({ ...selector, skipsEmpty: true }));
      expect(stored.flatMap(({ hostId, series }) => series.map((one) => ({ hostId, ...one })))).toEqual(all);
      const targetOf = ({ hostId, labels }: Pick<(typeof all)[0], "hostId" | "labels">) =>
        `${hostId} ${textOf({ name: "", labels }, "instance")}`;
      expect(sorted((await store.targets(selector))!.map(targetOf))).toEqual(sorted(all.map(targetOf)));
      for (const label of ["__name__", "site", "pod"])
        expect(sorted((await store.labelValues(label, selector))!)).toEqual(
          sorted(all.map((one) => textOf(one, label)).filter((value) => value !== "")),
        );
      expect(readBack).not.toHaveBeenCalled();
      const metrics = await store.metrics({ ...selector, isForLabelNames: true });
      expect(sorted(metrics.flatMap(({ labelNames }) => labelNames))).toEqual(
        sorted(all.flatMap(({ labels }) => labels.map(({ name }) => name))),
      );
    }
  });

  it("come in pages if a search would need too much memory", async () => {
    const store = await filled();
    const listed = await collect(store.series({ skipsEmpty: true, memory: accountOf(1_000) }));
    expect(listed).toEqual(await collect(store.series({})));
  });

  it("count no series that a trim has removed, although its block is kept", async () => {
    const store = await filled();
    await store.trim(t0 - hourMs + 1);
    const { tally, otherHostIds } = await store.labelCounts();
    expect([tally.series, otherHostIds]).toEqual([600, []]);
  });

  it("count each series once, and leave out a host whose instance another has", async () => {
    const store = await filled();
    const { tally, otherHostIds } = await store.labelCounts();
    const expected = new LabelTally();
    for await (const { hostId, series } of store.series({}))
      for (const one of otherHostIds.includes(hostId) ? [] : series) expected.addSeries(hostId, one);
    expect([tally.series, tally.byLabel]).toEqual([expected.series, expected.byLabel]);
    expect(otherHostIds).toEqual([expect.stringMatching(/^device-[34]$/)]);
    await expect(store.labelCounts(undefined, accountOf(10_000))).rejects.toThrow("too large");
  });
});

it("prefers the indexes to the last values while many recent hosts are evicted", async () => {
  let nowMs = t0;
  const store = await openStore(await temporaryDirectory(), { now: () => nowMs, options: { hostIdleMs: 1 } });
  await store.write(devices(300));
  expect(store.isLatestCostly(t0)).toBe(false);
  nowMs += 1_000;
  await store.pack(allTime.endMs);
  expect(store.isLatestCostly(t0)).toBe(true);
  nowMs += hourMs;
  expect([store.isLatestCostly(t0), store.isLatestCostly(nowMs)]).toEqual([true, false]);
});

it("prefers the indexes while a few evicted hosts have many series together, unless only others are read", async () => {
  let nowMs = t0;
  const store = await openStore(await temporaryDirectory(), { now: () => nowMs, options: { hostIdleMs: 1 } });
  const samples = Array.from({ length: 2_000 }, (_, number) => ({ name: `metric_${number}`, value: 1 }));
  await store.write(
    Array.from({ length: 10 }, (_, host) => fragmentFromSamples(`node-${host}`, t0, samples)),
  );
  nowMs += 1_000;
  await store.pack(allTime.endMs);
  expect([store.isLatestCostly(t0), store.isLatestCostly(t0, ["node-3"])]).toEqual([true, false]);
});

it.each([0, 4_096])(
  "finds the label names of a range in the indexes, with unindexedShapesMax %i",
  async (unindexedShapesMax) => {
    let nowMs = t0;
    const options = { hostIdleMs: 1, unindexedShapesMax };
    const store = await openStore(await temporaryDirectory(), { now: () => nowMs, options });
    const one = (hostId: string, timestampMs: number, labels: Record<string, string>) =>
      fragmentFromSamples(hostId, timestampMs, [{ name: hostId, labels, value: 1 }]);
    await store.write([
      ...devices(5_000),
      one("old", t0 - 9 * hourMs, { past: "x" }),
      one("rare", t0, { host: "h", zone: "z" }),
    ]);
    nowMs += 1_000;
    await store.pack(allTime.endMs);
    await store.write([one("new", t0, { fresh: "x" })]);
    using readBack = vi.spyOn(StoredHosts.prototype, "read");
    const namesOf = async (selector: SeriesSelector) =>
      (await store.metrics({ ...selector, isForLabelNames: true })).map(({ labelNames }) =>
        labelNames.join(),
      );

    const range = { startMs: t0 - hourMs, endMs: t0 };
    expect(await namesOf({ range })).toEqual(["fresh,host,instance,site,zone"]);
    expect(await namesOf({ range: allTime })).toEqual(["fresh,host,instance,past,site,zone"]);
    expect(await namesOf({ matchers: [is("past", "x")] })).toEqual(["past"]);
    expect(await namesOf({ range, matchers: [is("past", "x")] })).toEqual([]);
    expect(readBack).not.toHaveBeenCalled();
  },
);

it.each(["head", "segments"])("charges a query for the series of a large host in the %s", async (where) => {
  const count = 10_000;
  const samples = Array.from({ length: count }, (_, i) => ({ name: "m", labels: { id: `${i}` }, value: i }));
  const store = await openStore(await temporaryDirectory());
  await store.write([fragmentFromSamples("large", t0, samples)]);
  if (where === "segments") await store.pack(allTime.endMs);
  const memory = accountOf();
  await collect(store.series({ range: allTime, memory }));
  expect(memory.peak / count).toBeGreaterThan(700);
  expect(memory.held).toBe(0);
  await expect(collect(store.select({ range: allTime, memory: accountOf(400 * count) }))).rejects.toThrow(
    "too large",
  );
});

it("stops a search for targets once it has found too many", async () => {
  const store = await openStore(await temporaryDirectory());
  await store.write(devices(100));
  await store.pack(allTime.endMs);
  await store.write([device(100)]);
  using indexed = vi.spyOn(GenerationIndex.prototype, "add");
  const selector = { range: allTime, isApproximate: true };
  expect(await store.targets({ ...selector, targetsMax: 99 })).toBeUndefined();
  expect(indexed).not.toHaveBeenCalled();
  expect(await store.targets({ ...selector, targetsMax: 101 })).toHaveLength(101);
});

it("keeps the pages of exported small hosts within the size of its cache", async () => {
  const cacheBytes = 16 * 2 ** 20;
  const store = await openStore(await temporaryDirectory(), { options: { cacheBytes } });
  await store.write(devices(24_000));
  await store.pack(allTime.endMs);
  const partitions = await collect(store.partitions());
  const before = await liveHeapBytes();
  for (const partition of partitions.filter((_, i) => i % 50 === 0)) await collect(store.pieces(partition));
  expect((await liveHeapBytes()) - before).toBeLessThan(1.25 * cacheBytes);
});

it("hands over hosts in order without a directory for each of them", async () => {
  const open = async (hosts: readonly Fragment[]): Promise<LevelStore> => {
    const store = await openStore(await temporaryDirectory());
    for (const half of [0, 1]) {
      await store.write(hosts.filter((_, number) => number % 2 === half));
      await store.pack(allTime.endMs);
    }
    return store;
  };
  const source = await open(devices(4_400));
  const target = await open(Array.from({ length: 100 }, (_, number) => device(5_000 + number)));
  const all = await collect(source.partitions());
  const moved = all
    .toSorted((a, b) => (a.hostId < b.hostId ? -1 : 1))
    .filter((_, i) => i % 29 === 0 || Math.abs(i - 4_096) < 8);
  using directories = vi.spyOn(SegmentFile.prototype, "directory");
  const parts = [];
  for (const partition of moved) {
    const ids = await collect(source.pieces(partition));
    expect(await collect(target.pieces(partition))).toEqual([]);
    await target.addPieces(partition, ids);
    parts.push({ partition, ids });
  }
  expect(await source.removeParts(parts)).toEqual(moved.map(() => ({ removed: 1, left: 0 })));
  expect(directories.mock.calls.length).toBeLessThan(moved.length / 4);
  expect(await collect(source.partitions())).toHaveLength(all.length - moved.length);
  expect(await collect(target.partitions())).toHaveLength(100 + moved.length);
});
