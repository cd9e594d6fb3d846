import { expect, it } from "vitest";
import { Backoff, backoffMs } from "../src/backoff.ts";

const delays = (backoff: Backoff, count: number) => Array.from({ length: count }, () => backoff.next());

it("doubles the delay up to the limit, and starts again after a reset", () => {
  const backoff = new Backoff({ msMin: 100, msMax: 500 });
  expect(delays(backoff, 5)).toEqual([100, 200, 400, 500, 500]);
  backoff.reset();
  expect(delays(backoff, 2)).toEqual([100, 200]);
});

it.each([
  [0, [0, 0, 0]],
  [0.5, [50, 100, 150]],
  [1 - 2 ** -53, [100, 200, 300]],
])("with jitter, draws from 0 to the bound: %d gives %j", (drawn, expected) => {
  expect(delays(new Backoff({ msMin: 100, msMax: 300, random: { next: () => drawn } }), 3)).toEqual(expected);
});

it("stays a number after any count of failures", () => {
  expect([backoffMs(5_000, 0, 100), backoffMs(5_000, 1, 100)]).toEqual([0, 100]);
});
