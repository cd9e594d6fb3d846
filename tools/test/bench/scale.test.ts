import { expect, test } from "vitest";
import { checksumOf } from "../../bench/scale/checksum.ts";
import { readOptions } from "../../bench/scale/options.ts";
import { renderScale } from "../../bench/scale/page.ts";
import type { RunResult } from "../../bench/scale/run.ts";
import { historyOf } from "../../bench/scale/workload.ts";

test("the default history has two days of 13 series of each host, and half a day of the other 555", () => {
  const parts = historyOf(readOptions([]).runs[0]!.sizes, 0);
  expect(parts.map(({ samples }) => samples)).toEqual([120 * 13 * 5_760, 120 * 555 * 72]);
});

test("repeated runs give the median of each run's own ratio, and the sum of the failures", () => {
  const { runs } = readOptions(["--brokers", "1,3", "--runs", "3"]);
  const seconds = [10, 5, 20, 30, 40, 8];
  const results = runs.map(({ brokers, sizes }, i) => {
    const cost = { busiest: seconds[i], all: 1, wallS: 1, samples: 1, innerKB: 1 };
    const costs = { history: cost, idle: cost, live: cost, queryMean: cost, queries: {} };
    return { brokers, sizes, ...costs, failures: i } as unknown as RunResult;
  });
  const page = renderScale(results).replace(/ +/g, " ");
  expect(page).toContain("medians of 3 runs");
  expect(page).toContain("| history: CPU s | 20 | 8, ratio 0.50 [0.20–1.50] |");
  expect(page).toContain("| failures | 6 | 9 |");
});

test("a checksum ignores the order of series, the time of the run and rounding errors, but nothing else", () => {
  const of = (endS: number, ...series: [host: string, seconds: number, value: number][]): string => {
    const result = series.map(([host, at, value]) => ({ metric: { host }, values: [[at, `${value}`]] }));
    return checksumOf(JSON.stringify({ data: { result } }), endS * 1_000);
  };
  const expected = of(5, ["a", 5, 0.3], ["b", 5, 1]);
  expect(of(9, ["b", 9, 1], ["a", 9, 0.1 + 0.2])).toBe(expected);
  expect([
    of(5, ["a", 5, 0.3]),
    of(5, ["a", 5, 0.3], ["c", 5, 1]),
    of(5, ["a", 5, 0.3], ["b", 4, 1]),
    of(5, ["a", 5, 0.3], ["b", 5, 1.0001]),
  ]).not.toContain(expected);
});
