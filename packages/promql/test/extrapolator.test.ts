import fc from "fast-check";
import { expect, it } from "vitest";
import { Labels, queryRange, type SeriesSamples } from "../src/index.ts";
import { extrapolated } from "../src/window/functions.ts";
import { Window } from "../src/window/window.ts";

const change = fc.oneof(
  { weight: 40, arbitrary: fc.double({ min: 0, max: 100, noNaN: true }) },
  { weight: 40, arbitrary: fc.nat(100) },
  { weight: 8, arbitrary: fc.integer({ min: -200, max: -1 }) },
  { weight: 1, arbitrary: fc.constantFrom(Number.NaN, Number.POSITIVE_INFINITY) },
);
const host = fc.record({
  gapsMs: fc.array(fc.integer({ min: 1, max: 40_000 }), { minLength: 1, maxLength: 20, size: "max" }),
  series: fc.array(
    fc.record({
      first: fc.constantFrom(0, 30, -200, 1e9),
      changes: fc.oneof(
        { weight: 9, arbitrary: fc.array(change, { minLength: 20, maxLength: 20 }) },
        { weight: 1, arbitrary: fc.constant(new Array(20).fill(-1)) },
      ),
    }),
    { minLength: 1, maxLength: 3 },
  ),
});

function runningTotals(first: number, changes: readonly number[]): Float64Array {
  let total = first;
  return Float64Array.from(changes, (one) => (total += one));
}

it.each([
  { name: "rate", isCounter: true, divisor: 70 },
  { name: "increase", isCounter: true, divisor: 1 },
  { name: "delta", isCounter: false, divisor: 1 },
])(
  "$name of series that share timestamps equals its value in each window alone",
  async ({ name, isCounter, divisor }) => {
    const range = { startMs: 0, endMs: 600_000, stepMs: 25_000 };
    const property = fc.asyncProperty(fc.array(host, { maxLength: 3 }), async (hosts) => {
      const all = hosts.flatMap(({ gapsMs, series }, hostIndex): SeriesSamples[] => {
        const timestampsMs = runningTotals(50_000, gapsMs);
        return series.map(({ first, changes }, index) => ({
          labels: Labels.from([["id", `${hostIndex}.${index}`]]),
          timestampsMs,
          values: runningTotals(first, changes.slice(0, gapsMs.length)),
        }));
      });
      const expected: unknown[] = [];
      for (const samples of all) {
        const window = new Window(samples, 70_000);
        for (let timeMs = range.startMs; timeMs <= range.endMs; timeMs += range.stepMs) {
          const value = window.moveTo(timeMs) ? extrapolated(window, isCounter, divisor) : undefined;
          if (value !== undefined) expected.push([samples.labels.key, timeMs, value]);
        }
      }
      const source = {
        async *select() {
          yield all;
        },
      };
      const { series } = await queryRange(source, `${name}(a[70s])`, range);
      expect(
        series.flatMap(({ labels, timestampsMs, values }) =>
          Array.from(values, (value, i) => [labels.key, timestampsMs[i], value]),
        ),
      ).toEqual(expected);
    });
    await fc.assert(property, { seed: Number(process.env.SEED ?? 20261226), numRuns: 100 });
  },
);
