import { type QueryRange, queryRange, type SeriesSource } from "@mon/promql";
import { hostLabels, joinParts } from "@mon/promql/internal";
import { fragmentFromSamples, Kind, MemoryStore, selectSamples } from "@mon/store";
import fc from "fast-check";
import { Registry } from "prom-client";
import { expect, it } from "vitest";
import { histogramOf, partSamples } from "../../../../tools/harness/histograms.ts";
import { seededCount } from "../../../../tools/harness/seeded-count.ts";
import { continueRange, lookUpRange } from "../src/results/known-range.ts";
import { ResultCache } from "../src/results/result-cache.ts";

const seed = Number(process.env.SEED ?? Math.floor(Math.random() * 2 ** 31));
const t0 = 1_767_225_600_000;
const minute = 60_000;

const queries = [
  "m",
  "avg_over_time(m[5m])",
  "rate(n[10m]) > 0",
  "sum by (x) (m) + on () group_left () sum(n offset 7m)",
  "topk(1, m)",
  "max_over_time(sum(m)[10m:2m])",
  "absent(m)",
  "m @ end()",
  "m offset -5m",
  "time() - timestamp(m)",
];

function sourceOf(store: MemoryStore): SeriesSource {
  return {
    async *select({ matchers, afterMs, untilMs }) {
      const range = { startMs: Math.floor(afterMs) + 1, endMs: untilMs };
      for await (const { hostId, runs } of selectSamples(store, { matchers, range }))
        yield Array.from(joinParts(runs), (run) => ({ ...run, labels: hostLabels(hostId, run.series) }));
    },
  };
}

async function queryCached(store: MemoryStore, results: ResultCache, query: string, range: QueryRange) {
  const known = lookUpRange(results, store.changes, query, range);
  const result = await continueRange(range, known ?? { series: [], steps: 0 }, (rest) =>
    queryRange(sourceOf(store), query, rest),
  );
  known?.finish(known.isComplete ? undefined : result.series);
  return result;
}

it("gives what a query without known results does, whatever is written, late or new, and asked for", async () => {
  const report = fc.record({
    hostId: fc.constantFrom("a", "b", "c"),
    atMinutes: fc.nat(120),
    name: fc.constantFrom("m", "n"),
    x: fc.constantFrom("1", "2"),
    value: fc.nat(100),
  });
  const question = fc.record({
    startMinutes: fc.nat(60),
    lengthMinutes: fc.nat(60),
  });
  const steps = fc.array(fc.oneof(fc.array(report, { minLength: 1, maxLength: 12 }), question), {
    maxLength: 40,
  });
  await fc.assert(
    fc.asyncProperty(
      fc.constantFrom(...queries),
      fc.constantFrom(1, 1, 5),
      steps,
      async (query, stepMinutes, drawn) => {
        const store = new MemoryStore();
        await store.open();
        const results = new ResultCache();
        for (const step of drawn) {
          if (Array.isArray(step)) {
            const fragments = step.map(({ hostId, atMinutes, name, x, value }) =>
              fragmentFromSamples(hostId, t0 + atMinutes * minute, [
                { name, labels: [{ name: "x", value: x }], value, kind: Kind.gauge, flags: 0 },
              ]),
            );
            await store.write(fragments);
            continue;
          }
          const startMs = t0 + step.startMinutes * minute;
          const range = {
            startMs,
            endMs: startMs + step.lengthMinutes * minute,
            stepMs: stepMinutes * minute,
          };
          const source = sourceOf(store);
          const [quick, plain] = [
            await queryCached(store, results, query, range),
            await queryRange(source, query, range),
          ];
          expect({ ...quick, samplesUsed: 0 }).toEqual({ ...plain, samplesUsed: 0 });
        }
      },
    ),
    { seed, numRuns: seededCount(60, 600) },
  );
});

it("evaluates what is new since the last query, and says how much was known", async () => {
  const store = new MemoryStore();
  await store.open();
  const write = (atMs: number) =>
    store.write([
      fragmentFromSamples("a", atMs, [{ name: "m", labels: [], value: 1, kind: Kind.gauge, flags: 0 }]),
    ]);
  for (let i = 0; i <= 60; i++) await write(t0 + i * minute);
  const results = new ResultCache();
  const ask = (endMs: number) => queryCached(store, results, "m", { startMs: t0, endMs, stepMs: minute });
  await ask(t0 + 59 * minute);
  expect((await ask(t0 + 59 * minute)).samplesUsed).toBe(0);
  await write(t0 + 61 * minute);
  expect((await ask(t0 + 61 * minute)).samplesUsed).toBeLessThan(20);
  const registry = new Registry();
  results.addMetrics(registry);
  const text = await registry.metrics();
  expect(text).toContain("mon_query_cache_instants_total 182");
  expect(text).toContain("mon_query_cache_hits_total 120");
});

it("keeps the results that were used last, within its bytes", () => {
  const { changes } = new MemoryStore();
  const results = new ResultCache(42_000);
  const one = { startMs: 0, endMs: 0, series: [], changes, change: 0 };
  const values = new Float64Array(500);
  const large = {
    ...one,
    series: [{ labels: hostLabels("a", { name: "m", labels: [] }), timestampsMs: values, values }],
  };
  for (let i = 0; i < 6; i++) {
    results.set(String(i), large);
    results.get("0");
  }
  expect(["0", "1", "2", "3", "4", "5"].filter((key) => results.get(key) !== undefined)).toEqual([
    "0",
    "3",
    "4",
    "5",
  ]);
  results.set("too large", { ...one, series: [large, large].flatMap(({ series }) => series) });
  expect(results.get("too large")).toBeUndefined();
});

it("does not reuse a result from before a loss was recorded, which would lack its warning", () => {
  const [results, { changes }] = [new ResultCache(), new MemoryStore()];
  const lookUp = (...lossIds: string[]) =>
    lookUpRange(results, changes, "m", { startMs: t0, endMs: t0, stepMs: minute }, lossIds)!;
  lookUp().finish([]);
  expect([lookUp().steps, lookUp("lost").steps]).toEqual([1, 0]);
});

it("continues a cached series that changes between floats and native histograms", async () => {
  const store = new MemoryStore();
  await store.open();
  const samplesAt = (i: number) =>
    i % 20 < 3 ? [{ name: "m", value: i }] : partSamples("m", {}, histogramOf({ 1: i }));
  await store.write(
    Array.from({ length: 60 }, (_, i) => fragmentFromSamples("a", t0 + i * minute, samplesAt(i))),
  );
  const results = new ResultCache();
  for (const start of [0, 5, 12, 20]) {
    const range = { startMs: t0 + start * minute, endMs: t0 + (start + 10) * minute, stepMs: minute };
    const [cached, plain] = [
      await queryCached(store, results, "m", range),
      await queryRange(sourceOf(store), "m", range),
    ];
    expect(cached.series[0]!.histograms).toHaveLength(1);
    expect(cached.series).toEqual(plain.series);
    if (start > 0) expect(cached.samplesUsed).toBeLessThan(plain.samplesUsed);
  }
});
