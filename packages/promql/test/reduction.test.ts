import { Chunk, encodeChunk, Kind } from "@mon/store";
import type { Reduction } from "@mon/store/internal";
import { CellReducer, type RunSamples, SamplePicker } from "@mon/store/internal";
import { expect, it } from "vitest";
import { createRandom } from "../../../tools/bench/random.ts";
import { Labels, queryRange, type SeriesSource } from "../src/index.ts";

const hourMs = 3_600_000;
const staleMarker = 0x7ff0_0000_0000_0002n;

/** Six hours of a counter with gaps, resets and a stale marker, a chunk for each. */
function chunksOf(random: () => number, resets = 0.01, isMarked = true): Chunk[] {
  let count = 0;
  return Array.from({ length: 6 }, (_, hour) => {
    const all = Float64Array.from(
      { length: 240 },
      (_, i) => hour * hourMs + 15_000 * i + Math.floor(2 * random()),
    );
    const timestampsMs = all.filter((_, i) => (hour === 2 ? i < 100 : random() < 0.9));
    const values = timestampsMs.map(() => (count = random() < resets ? 0 : count + 100 * random()));
    if (hour === 2 && isMarked) new BigUint64Array(values.buffer)[values.length - 1] = staleMarker;
    const series = { name: "a", labels: [], kind: Kind.counter };
    const flags = new Uint32Array(values.length);
    return Chunk.parse(encodeChunk([{ series, timestampsMs, values, flags }], { version: 2 }).joined);
  });
}

function reduce({ timestampsMs, values }: RunSamples, reduction: Reduction): RunSamples {
  const reducer = new CellReducer(reduction);
  reducer.addSamples(timestampsMs, values, 0, values.length);
  return reducer.take((length) => new Float64Array(length));
}

function sourceOf(chunks: readonly Chunk[], entries?: number[]): SeriesSource {
  return {
    async *select({ afterMs, untilMs, reduction }) {
      const range = { startMs: afterMs + 1, endMs: untilMs };
      const [timestampsMs, values, skipped] = [0, 1, 2].map(() => new Float64Array(6 * 240));
      let end = 0;
      for (const chunk of chunks) {
        const run = entries && reduction ? reduce(chunk.column(0, range), reduction) : chunk.column(0, range);
        timestampsMs!.set(run.timestampsMs, end);
        values!.set(run.values, end);
        if ("skipped" in run) skipped!.set(run.skipped!, end);
        end += run.values.length;
      }
      if (skipped!.some((count) => count > 0)) entries?.push(end);
      const labels = Labels.from([["__name__", "a"]]);
      yield [
        {
          labels,
          timestampsMs: timestampsMs!.slice(0, end),
          values: values!.slice(0, end),
          skipped: skipped!.slice(0, end),
        },
      ];
    },
  };
}

const overTime = ["avg", "count", "first", "last", "max", "min", "present", "sum", "stddev"];
const functions = [
  ...overTime.map((name) => `${name}_over_time`),
  "delta",
  "increase",
  "rate",
  "irate",
  "resets",
];
const windows = ["[5m]", "[7m] offset 1m", "[3h]", "[2h] @ 14000"];
const queries = ["a", "timestamp(a offset 2m)", "max_over_time(rate(a[5m])[1h:5m])"].concat(
  functions.flatMap((name) => windows.map((window) => `${name}(a${window})`)),
);

it.each([1, 2])("gives the same values when the source leaves out what it may (seed %i)", async (seed) => {
  const chunks = chunksOf(createRandom(seed));
  const reduced = new Set<string>();
  for (const query of queries) {
    for (const stepMs of [300_000, 3 * hourMs, 9 * hourMs]) {
      const range = { startMs: 3 * hourMs - seed + 1, endMs: 6 * hourMs, stepMs };
      const entries: number[] = [];
      const got = await queryRange(sourceOf(chunks, entries), query, range);
      const expected = await queryRange(sourceOf(chunks), query, range);
      expect(got.samplesUsed).toBe(expected.samplesUsed);
      const rounded = ({ series }: typeof got) =>
        series.map(({ timestampsMs, values }) =>
          [...values].map((one, i) => [timestampsMs[i], one.toPrecision(11)]),
        );
      expect(rounded(got), `${query}, step ${stepMs}`).toEqual(rounded(expected));
      if (entries.length > 0) reduced.add(query.replace(/\(.*/, ""));
    }
  }
  expect(functions.filter((name) => !reduced.has(name))).toEqual(["stddev_over_time", "irate", "resets"]);
});

it.each([
  { resets: 0, isMarked: false, counters: ["increase", "rate"] },
  { resets: 0, isMarked: true, counters: undefined },
  { resets: 0.002, isMarked: false, counters: undefined },
])(
  "gives the same values from picked samples, exactly except for sums (%j)",
  async ({ resets, isMarked, counters }) => {
    const whole = sourceOf(chunksOf(createRandom(3), resets, isMarked));
    const series = { name: "a", labels: [], kind: Kind.counter };
    const reduced = new Set<string>();
    for (const query of queries) {
      const picking: SeriesSource = {
        async *select(request) {
          for await (const [one] of whole.select(request)) {
            const { labels, timestampsMs, values } = one!;
            const picked = new SamplePicker(request.reduction).pick({ series, timestampsMs, values }, [
              { from: 0, to: values.length, isReduced: true },
            ]);
            if (picked.values.length < values.length) reduced.add(query.replace(/\(.*/, ""));
            yield [{ ...picked, labels }];
          }
        },
      };
      for (const stepMs of [120_000, 300_000, 3 * hourMs, 9 * hourMs]) {
        const range = { startMs: 2 * hourMs, endMs: 6 * hourMs, stepMs };
        const evaluate = async (source: SeriesSource) => {
          const result = await queryRange(source, query, range);
          if (/^(sum|avg)_/.test(query))
            for (const { values } of result.series)
              values.set(values.map((value) => Number(value.toPrecision(11))));
          return result;
        };
        expect(await evaluate(picking), `${query}, step ${stepMs}`).toEqual(await evaluate(whole));
      }
    }
    expect([...reduced]).toEqual(
      expect.arrayContaining([
        "a",
        "count_over_time",
        "delta",
        "max_over_time",
        "sum_over_time",
        ...(counters ?? []),
      ]),
    );
  },
);
