import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { blockMs, fragmentFromSamples, type SeriesRun } from "@mon/store";
import { CellReducer, type Reduction, type RunSamples, reductionKinds } from "@mon/store/internal";
import { PageDecoder } from "@mon/store-engine/internal";
import { expect, it, onTestFinished, vi } from "vitest";
import type { LevelStore } from "../src/index.ts";
import { collect } from "./contents.ts";
import { openStore, t0, temporaryDirectory } from "./directory.ts";

const range = { startMs: t0 + 2 * blockMs + 1, endMs: t0 + 22 * blockMs };
const hourly = { endMs: t0, stepMs: blockMs, rangeMs: blockMs };

async function runsOf(store: LevelStore, name: string, reduction?: Reduction): Promise<SeriesRun[]> {
  const matchers = [{ label: "__name__", type: "=~", value: name } as const];
  return (await collect(store.select({ range, matchers, reduction }))).flatMap(({ runs }) => runs);
}

/** Adds the two terms of each sum, which depend on the order of the additions. */
function sumsOf({ values, skipped }: RunSamples): number[] {
  return [...values].flatMap((value, i) => (skipped![i]! > 0 ? [values[i - 1]! + value] : []));
}

/** Checks that the store reduces each series as a reducer of its raw samples does. */
async function expectExact(store: LevelStore, seriesCount: number): Promise<void> {
  const raw = await runsOf(store, ".+");
  expect(raw).toHaveLength(seriesCount);
  for (const keep of reductionKinds) {
    const plain = (run: RunSamples) =>
      `${run.timestampsMs} ${keep === "sum" ? sumsOf(run) : run.values} ${run.skipped}`;
    const reducer = new CellReducer({ keep, ...hourly });
    const expected = raw.map(({ timestampsMs, values }) => {
      reducer.addSamples(timestampsMs, values, 0, values.length);
      return reducer.take((length) => new Float64Array(length));
    });
    expect((await runsOf(store, ".+", { keep, ...hourly })).map(plain), keep).toEqual(expected.map(plain));
  }
}

/** It has a sample for each minute of the range. `count` is reset once, and `odd` has one NaN. */
async function openFixture(): Promise<LevelStore> {
  const directory = await temporaryDirectory();
  const fixture = join(import.meta.dirname, "fixtures", "summaries.tar.gz");
  await promisify(execFile)("tar", ["-xzf", fixture, "-C", directory]);
  return await openStore(directory);
}

it("reads the summaries of a stored directory", async () => {
  await expectExact(await openFixture(), 5);
});

it("decodes only the two pages of each period that has an edge, a reset or a NaN", async () => {
  const store = await openFixture();
  const decoded = vi.spyOn(PageDecoder.prototype, "moveTo");
  onTestFinished(() => decoded.mockRestore());
  const pagesFor = async (name: string, reduction: Reduction): Promise<number> => {
    decoded.mockClear();
    await runsOf(store, name, reduction);
    return decoded.mock.calls.length;
  };
  expect(await pagesFor("up|count|quarters|ratio", { keep: "sum", ...hourly })).toBe(0);
  expect(await pagesFor("count", { keep: "counter", ...hourly })).toBe(2);
  expect(await pagesFor("odd", { keep: "max", ...hourly })).toBe(2);
  expect(await pagesFor("ratio", { keep: "min", endMs: t0, stepMs: 12 * blockMs, rangeMs: 300_000 })).toBe(2);
});

it("summarizes a host with more timelines than it can share", async () => {
  const store = await openStore(await temporaryDirectory());
  const reportsOf = (series: number) =>
    Array.from({ length: 480 }, (_, i) =>
      fragmentFromSamples("a", range.startMs + i * 150_000 + ((i * i * series) % 9_973), [
        { name: `m${series}`, value: i },
      ]),
    );
  for (let series = 0; series < 40; series++) await store.write(reportsOf(series));
  await store.pack(Number.POSITIVE_INFINITY);
  await expectExact(store, 40);
});
