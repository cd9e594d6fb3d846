/** Runs Prometheus's PromQL scripts on samples that the embedded store has written to its segments. */
import { readdirSync } from "node:fs";
import { readFile } from "node:fs/promises";
import path from "node:path";
import { ChunkMaker, LevelStore } from "@mon/level-store";
import { StoreSource } from "@mon/query";
import { openSeries } from "@mon/query-node";
import { type Fragment, fragmentFromSamples } from "@mon/store";
import { noInstance } from "@mon/store/internal";
import { describe, expect, it } from "vitest";
import { partSamples } from "../../../tools/harness/histograms.ts";
import { runScript, type ScriptSample } from "../../../tools/harness/promqltest/run-script.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";

const folder = process.env.PROMQLTEST_DIR;
const suffix = process.env.MON_TEST === "full" ? ".test" : "histograms.test";
const maker = new ChunkMaker();
const yearMs = 365 * 86_400_000;

function fragmentsOf(samples: readonly ScriptSample[]): Fragment[] {
  const stored = ({ labels: all, value }: ScriptSample) => {
    const name = all.get("__name__");
    const labels = { instance: noInstance, ...Object.fromEntries(all.nameless) };
    if (typeof value === "object") return partSamples(name, labels, value);
    return value === "stale"
      ? [{ name, labels, value: Number.NaN, nan: { high: 0x7ff0_0000, low: 2 } }]
      : [{ name, labels, value }];
  };
  return Array.from(
    Map.groupBy(samples, ({ timestampMs }) => timestampMs),
    ([timestampMs, group]) => fragmentFromSamples("script", timestampMs, group.flatMap(stored)),
  );
}

describe.runIf(folder !== undefined)(
  "Prometheus's scripts on the embedded store",
  { timeout: 120_000 },
  () => {
    const scripts = folder === undefined ? [] : readdirSync(folder).filter((name) => name.endsWith(suffix));

    it.each(scripts)("%s passes, except for experimental features", async (script) => {
      await using stack = new AsyncDisposableStack();
      const { count, failures } = await runScript(
        await readFile(path.join(folder!, script), "utf8"),
        async (samples) => {
          const directory = stack.use(await TempDirectory.create()).path;
          const store = stack.use(new LevelStore({ directory, maker, now: () => 0 }));
          await store.open();
          await store.write(fragmentsOf(samples));
          await store.pack(yearMs);
          return (await openSeries(new StoreSource(store))).source;
        },
      );
      expect(count).toBeGreaterThan(0);
      expect(failures.filter(({ needs }) => needs === undefined)).toEqual([]);
    });
  },
);
