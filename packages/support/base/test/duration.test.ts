import { expect, it } from "vitest";
import { parseDuration } from "../src/duration.ts";

const both = (text: string) => [parseDuration(text), parseDuration(text, { isStrict: true })];

it.each([
  ["0s", 0],
  ["500ms", 500],
  ["1.1s", 1_100],
  ["1h 30m", 5_400_000],
  ["2 w", 1_209_600_000],
  ["1y1w1d1h1m1s1ms", 32_230_861_001],
  ["9007199254740991ms", Number.MAX_SAFE_INTEGER],
])("reads %j as %d ms", (text, ms) => {
  expect(both(text)).toEqual([ms, ms]);
});

it.each([
  ["30m1h", 5_400_000],
  ["1h1h", 7_200_000],
  ["0.5ms", 1],
  ["1.0004s", 1_000],
])("reads %j as %d ms, unless it is strict", (text, ms) => {
  expect(both(text)).toEqual([ms, undefined]);
});

it.each([
  "",
  "15",
  "1h30",
  "-1s",
  ".5s",
  "1,5h",
  "1M",
  "1h ",
  "7 days",
  "9007199254740992ms",
  "0s".repeat(200),
])("refuses %j", (text) => {
  expect(both(text)).toEqual([undefined, undefined]);
});
