import { expect, it } from "vitest";
import { explain } from "../src/evaluate/explain.ts";
import { reachOf } from "../src/evaluate/reach.ts";
import { format, parse, type SeriesSource } from "../src/index.ts";

const times = { stepMs: 15_000, rangeMs: 3_600_000 };

it.each([
  ["5m+1m", 360],
  ["1h - 2 * 10m", 2_400],
  ["(5+2) * 1m", 420],
  ["10m / 4 % 60", 30],
  ["2 ^ 3 ^ 2", 512],
  ["-2 ^ 2 + 10", 6],
  ["max_of(step() * 4, 30s)", 60],
  ["min_of(RANGE(), 1d)", 3_600],
])("evaluates the duration %s in a range, a step and an offset", (duration, seconds) => {
  const durationMs = seconds * 1_000;
  expect(parse(`x[${duration}]`, times)).toMatchObject({ rangeMs: durationMs });
  expect(parse(`x[${duration}:${duration}] offset -(${duration})`, times)).toMatchObject({
    rangeMs: durationMs,
    stepMs: durationMs,
    offsetMs: -durationMs,
  });
});

it.each([
  ["x[5m-5m]", "duration must be greater than 0"],
  ["x[5m/(1-1)]", "division by zero"],
  ["x[5m%0]", "modulo by zero"],
  ["x[1y*1000]", "out of range"],
  ["x offset (-1^0.5*NaN)", "out of range"],
  ["x offset (1m-1m) offset 1m", "offset may not be set multiple times"],
])("refuses %s", (query, message) => {
  expect(() => parse(query)).toThrow(message);
});

it.each([
  ["x[5m+1m]", "x[5m + 1m]"],
  ["x[1h/step():max_of(step(),90s)] offset -(1m*2)", "x[1h / step():max_of(step(), 1m30s)] offset -(1m * 2)"],
  ["x offset 1m+2", "x offset 1m + 2"],
  ["x[300]", "x[5m]"],
  ['sum by ("a.b") ({"c.d", "e.f"="g"})', 'sum by ("a.b") ({"c.d","e.f"="g"})'],
])("formats %s", (query, formatted) => {
  expect(format(parse(query))).toBe(formatted);
});

it("reads as far back as the step and the range of the query say", async () => {
  const source: SeriesSource = { async *select() {} };
  const range = { startMs: 7_200_000, endMs: 10_800_000, stepMs: 15_000 };
  const [read] = await explain(source, "rate(x[range() + step()])", range);
  expect(read?.afterMs).toBe(3_585_000);
});

it("has no reach if a duration depends on the range, so that results are not reused for another range", () => {
  expect(reachOf(parse("rate(x[4 * step()])", times))).toBe(60_000);
  for (const query of ["x[range()]", "x offset range()", "x[range():1m]", "x[1d:range()]"])
    expect(reachOf(parse(query, times))).toBeUndefined();
});
