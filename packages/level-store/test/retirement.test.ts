import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import {
  compileMatchers,
  type Fragment,
  fragmentFromSamples,
  MemoryStore,
  type MetricStore,
} from "@mon/store";
import { allTime, Expiry, SeriesRetention } from "@mon/store/internal";
import { Search } from "@mon/store-engine/internal";
import { Level } from "level";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { liveHeapBytes } from "../../../tools/harness/live-heap.ts";
import type { LevelStore, LevelStoreDeps } from "../src/index.ts";
import { collect, removePieces } from "./contents.ts";
import { copyOf, openChunkStore, openStore, t0, temporaryDirectory } from "./directory.ts";

const minuteMs = 60_000;
const hourMs = 3_600_000;
const nowMs = t0 + 24 * hourMs;
const never = { retireSeriesMin: Number.MAX_SAFE_INTEGER };
const staleMarker = { value: Number.NaN, nan: { high: 0x7ff0_0000, low: 2 } };

/** A scrape of the host `node` with a series for each pod. The metric is named after the pods. */
function scrape(timestampMs: number, name: string, pods: number, value: number | "stale" = 1): Fragment {
  const samples = Array.from({ length: pods }, (_, pod) => ({
    name,
    labels: { instance: "node:10250", pod: `${name}.(${pod})` },
    kind: "gauge" as const,
    ...(value === "stale" ? staleMarker : { value }),
  }));
  return fragmentFromSamples("node", timestampMs, samples);
}

/** Ten live series, 100 that ended with stale markers, and 100 that ended without. */
const history = [
  scrape(t0, "marked", 100),
  scrape(t0 + 10 * minuteMs, "marked", 100, "stale"),
  scrape(t0 + 5 * hourMs, "silent", 100, 2),
  scrape(nowMs, "live", 10),
];

async function open(directory?: string, deps: Partial<LevelStoreDeps> = {}): Promise<LevelStore> {
  return await openStore(directory ?? (await temporaryDirectory()), { now: () => nowMs, ...deps });
}

/** Writes and flushes fragments, which lets their series retire. */
async function flush(store: MetricStore, ...fragments: Fragment[]): Promise<void> {
  for (const fate of await store.write(fragments)) expect(fate).not.toHaveProperty("reason");
  await store.pack(allTime.endMs);
}

async function modelOf(...fragments: Fragment[]): Promise<MemoryStore> {
  const model = new MemoryStore();
  await model.open();
  await model.write(fragments);
  return model;
}

async function listsOf(store: MetricStore): Promise<object> {
  return {
    latest: await store.latest(["node"]),
    series: await collect(store.series({})),
    metrics: await store.metrics({}),
    hosts: await store.hosts({ limit: 10 }),
    count: (await store.stats()).series,
  };
}

async function retiredOf(store: LevelStore): Promise<number> {
  return (await store.stats()).retiredSeries;
}

/** Returns a function that gives the number of searches in segments since this call. */
function watchSearches(): () => number {
  const spy = vi.spyOn(Search.prototype, "addSegments");
  onTestFinished(() => spy.mockRestore());
  return () => spy.mock.calls.length;
}

describe("ended series", () => {
  it("retire at a flush, and are still listed and counted, also after reopening (R19)", async () => {
    const directory = await temporaryDirectory();
    let store = await open(directory);
    await flush(store, ...history);
    const expected = await listsOf(await modelOf(...history));
    for (let i = 0; i < 2; i++) {
      expect([await retiredOf(store), await listsOf(store)]).toEqual([200, expected]);
      const { tally, otherHostIds } = await store.labelCounts();
      expect([tally.series, tally.byLabel.get("pod")!.size, otherHostIds]).toEqual([210, 210, []]);
      await store.close();
      store = await open(directory);
    }
  });

  it.each([
    ["stale markers of 14 minutes", scrape(nowMs - 14 * minuteMs, "a", 100, "stale"), nowMs, 0],
    ["stale markers of 15 minutes", scrape(nowMs - 15 * minuteMs, "a", 100, "stale"), nowMs, 100],
    ["values of three hours", scrape(nowMs - 3 * hourMs, "a", 100), nowMs, 0],
    ["values of four hours", scrape(nowMs - 4 * hourMs, "a", 100), nowMs, 100],
    ["few old values", scrape(t0, "a", 63), nowMs, 0],
    ["old values on a host that has stopped", scrape(t0, "a", 100), t0 + hourMs, 0],
    ["recent values on a host with a sample in the future", scrape(nowMs, "a", 100), nowMs + 9 * hourMs, 0],
  ])("retire or stay according to their age: %s", async (_, fragment, newestMs, retired) => {
    const store = await open();
    await flush(store, fragment, scrape(newestMs, "live", 1));
    expect(await retiredOf(store)).toBe(retired);
  });

  it("stay while their last value is only in the journal, or in chunks", async () => {
    const store = await open();
    await store.write(history);
    await store.pack(allTime.startMs);
    const chunkStore = await openChunkStore(await temporaryDirectory(), { now: () => nowMs });
    await flush(chunkStore, ...history);
    expect([await retiredOf(store), await retiredOf(chunkStore)]).toEqual([0, 0]);
  });

  it("cause an early flush when they are many", async () => {
    const store = await open();
    await store.write([scrape(nowMs, "live", 10), scrape(t0, "ended", 8_192)]);
    await expect.poll(() => retiredOf(store), { timeout: 60_000 }).toBe(8_192);
  });

  it("retire from a directory that has kept them, without a write", async () => {
    const directory = await temporaryDirectory();
    const before = await open(directory, { options: never });
    await flush(before, ...history);
    await before.close();
    const store = await open(directory);
    await store.pack(allTime.startMs);
    expect(await store.stats()).toMatchObject({ retiredSeries: 200, hostsInMemory: 0 });
    expect(await listsOf(store)).toEqual(await listsOf(await modelOf(...history)));
  });

  it("retire after they were handed over in chunks, and leave the host that gave them away", async () => {
    const directory = await temporaryDirectory();
    const [source, target] = [await open(), await open(directory)];
    await flush(source, ...history);
    for (const partition of await collect(source.partitions())) {
      const pieces = await collect(source.pieces(partition));
      await target.addPieces(partition, pieces);
      await removePieces(source, partition, pieces);
    }
    await Promise.all([flush(source), flush(target)]);
    expect(await source.stats()).toMatchObject({ series: 10, retiredSeries: 0 });
    await target.close();
    const reopened = await open(directory);
    // A write loads the host, including the records of single series that are left.
    await flush(reopened, history.at(-1)!);
    expect([await retiredOf(reopened), await listsOf(reopened)]).toEqual([
      200,
      await listsOf(await modelOf(...history)),
    ]);
  });
});

describe("retired series", () => {
  it("cost no search in requests that start after them", async () => {
    const store = await open();
    await flush(store, ...history);
    const searches = watchSearches();
    const [host] = await store.latest(["node"], undefined, nowMs - hourMs);
    const metrics = await store.metrics({ range: { startMs: nowMs - hourMs, endMs: nowMs } });
    await flush(store, scrape(nowMs + 1, "live", 10));
    expect([host!.samples.length, metrics.length, searches()]).toEqual([10, 1, 0]);
  });

  it("are selected by matchers and by the time of their last value", async () => {
    const store = await open();
    await flush(store, ...history);
    const matchers = compileMatchers([{ label: "pod", type: "=~", value: ".*\\(7\\)" }]);
    const [host] = await store.latest(["node"], matchers, t0 + 11 * minuteMs);
    expect(host!.samples.filter(matchers.matchesSeries).map(({ name }) => name)).toEqual(["live", "silent"]);
  });

  it("are all found when the metrics are divided among several searches", async () => {
    const store = await open();
    await flush(
      store,
      scrape(nowMs, "live", 1),
      ...["a", "b.c", "d"].map((name) => scrape(t0, name, 11_000)),
    );
    const metrics = await store.metrics({});
    expect([await retiredOf(store), metrics.map(({ series }) => series)]).toEqual([
      33_000,
      [11_000, 11_000, 11_000, 1],
    ]);
  });

  it("keep their last value after a late sample (R19), which queries find before it is flushed", async () => {
    const store = await open();
    const late = scrape(t0 + 4 * hourMs, "silent", 100, 3);
    await flush(store, ...history.slice(0, -1), scrape(t0 + 6 * hourMs, "live", 10));
    await store.write([late, history.at(-1)!]);
    // The series retire now, because their last values are flushed.
    await store.pack(allTime.startMs);
    expect(await retiredOf(store)).toBe(200);
    const matchers = [{ label: "__name__", type: "=", value: "silent" }] as const;
    const [host] = await collect(store.select({ matchers, range: allTime }));
    expect([...host!.runs[0]!.values]).toEqual([3, 2]);
    await store.write([late]);
    expect(await store.latest(["node"])).toEqual(await (await modelOf(...history)).latest(["node"]));
  });

  it("are compared with the new series of a flush without a key for each of those", async () => {
    const pods = 20_000;
    const store = await open();
    await flush(store, ...history);
    await store.write([scrape(nowMs + 1, "new", pods)]);
    const { addSegments } = Search.prototype;
    const searching: number[] = [];
    const spy = vi.spyOn(Search.prototype, "addSegments");
    onTestFinished(() => spy.mockRestore());
    spy.mockImplementation(async function (this: Search, segments) {
      searching.push(await liveHeapBytes());
      await addSegments.call(this, segments);
    });
    const before = await liveHeapBytes();
    await flush(store);
    expect(searching).not.toEqual([]);
    expect((Math.max(...searching) - before) / pods).toBeLessThan(260);
  });

  it.each([nowMs, t0])(
    "count once after they have resumed at %i, also after a crash before they are looked up",
    async (atMs) => {
      const directory = await temporaryDirectory();
      const store = await open(directory);
      await flush(store, ...history.slice(0, -1), scrape(t0 + 6 * hourMs, "live", 10));
      const later = [history.at(-1)!, scrape(atMs, "marked", 30), scrape(atMs, "new", 5)];
      await store.write(later);
      // The silent series retire now. That saves the host, together with the series that are not looked up yet.
      await store.pack(allTime.startMs);
      expect(await store.stats()).toMatchObject({ series: 245, retiredSeries: 200 });
      const copy = await open(await copyOf(directory));
      const expected = await listsOf(await modelOf(...history, ...later));
      for (const one of [store, copy]) {
        await flush(one);
        expect(await listsOf(one)).toEqual(expected);
      }
    },
  );

  it("are read from a stored directory, with trimmed and unchecked ones (R6)", async () => {
    const directory = await temporaryDirectory();
    const fixture = join(import.meta.dirname, "fixtures", "retired-series.tar.gz");
    await promisify(execFile)("tar", ["-xzf", fixture, "-C", directory]);
    const store = await open(directory);
    expect(await store.stats()).toMatchObject({ series: 240, retiredSeries: 200, damage: [] });
    await flush(store);
    const model = await modelOf(...history, scrape(nowMs, "marked", 30));
    expect([await retiredOf(store), await listsOf(store)]).toEqual([170, await listsOf(model)]);
  });

  it("stay retired when the catalogue is completed from the segments after damage", async () => {
    const directory = await temporaryDirectory();
    const before = await open(directory);
    await flush(before, ...history);
    await before.close();
    const level = new Level(directory);
    await level.put("mother", "a value without its checksum");
    await level.close();
    const store = await open(directory);
    const { damage, retiredSeries, hostsInMemory } = await store.stats();
    expect([damage.length > 0, retiredSeries, hostsInMemory]).toEqual([true, 200, 1]);
    expect(await listsOf(store)).toEqual(await listsOf(await modelOf(...history)));
  });

  it("are trimmed by their last value, and keep their host until then", async () => {
    const [store, model] = [await open(), await modelOf(...history)];
    await flush(store, ...history);
    const live = { selectors: [[{ label: "__name__", type: "=", value: "live" }]], range: allTime } as const;
    await Promise.all([store.deleteSamples(live), model.deleteSamples(live)]);
    for (const beforeMs of [t0 + 10 * minuteMs, t0 + 10 * minuteMs + 1, t0 + 5 * hourMs + 1]) {
      expect(await store.trim(beforeMs)).toEqual(await model.trim(beforeMs));
      expect(await listsOf(store)).toEqual(await listsOf(model));
    }
  });

  it("expire by their own retention", async () => {
    const selectors = [[{ label: "__name__", type: "=", value: "silent" }]] as const;
    const retention = new SeriesRetention([
      { retentionMs: 100 * hourMs, rules: [{ selectors, retentionMs: 2 * hourMs }] },
    ]);
    let expiry: Expiry | undefined;
    const store = await open(undefined, { expiry: () => expiry });
    await flush(store, ...history);
    expiry = new Expiry(retention, nowMs);
    expect(await store.trim(t0)).toMatchObject({ seriesRemoved: 100, hostsRemoved: 0 });
    expect(await listsOf(store)).toEqual(await listsOf(await modelOf(...history.toSpliced(2, 1))));
  });
});

describe("a host at its limit", () => {
  async function fullStore(deps?: Partial<LevelStoreDeps>): Promise<LevelStore> {
    const store = await open(undefined, deps);
    await flush(store, ...history.slice(0, -1), scrape(nowMs, "live", 30));
    store.configure({ maxSeriesPerSource: 30 });
    return store;
  }

  it("accepts its retired series, also from concurrent writes, and refuses new ones", async () => {
    const store = await fullStore();
    const writes = [scrape(nowMs, "marked", 2), scrape(nowMs + 1, "marked", 2), scrape(nowMs, "silent", 101)];
    const fates = await Promise.all(writes.map((fragment) => store.write([fragment])));
    expect(
      fates.flat().map((fate) => [fate.status, "refusedSamples" in fate && fate.refusedSamples?.length]),
    ).toEqual([
      ["stored", false],
      ["stored", false],
      ["stored", 1],
    ]);
    expect(await store.stats()).toMatchObject({ series: 230, retiredSeries: 98 });
  });

  it("does not take a late sample of a retired series for an active one", async () => {
    const store = await open();
    await flush(store, scrape(nowMs - hourMs, "marked", 100, "stale"), scrape(nowMs, "live", 1));
    await store.write([scrape(nowMs - 2 * hourMs, "marked", 100)]);
    store.configure({ maxSeriesPerSource: 30 });
    expect(await store.write([scrape(nowMs, "new", 29)])).toEqual([
      { status: "stored", durability: "fsync", copies: 1 },
    ]);
  });

  it("looks a refused series up once, and asks for a retry beyond a rate of look-ups", async () => {
    let clockMs = nowMs;
    const store = await fullStore({ now: () => clockMs });
    const statusOf = async (name: string): Promise<string> =>
      (await store.write([scrape(nowMs, name, 1)]))[0]!.status;
    const statuses: string[] = [];
    for (let i = 0; i < 201; i++) statuses.push(await statusOf(`new_${i}`));
    expect(statuses).toEqual([...Array(200).fill("rejected"), "retry"]);
    expect([await statusOf("new_0"), await statusOf("marked")]).toEqual(["rejected", "retry"]);
    clockMs += 1_000;
    expect(await statusOf("marked")).toBe("stored");
  });
});
