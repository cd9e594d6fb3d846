import { expect, test } from "vitest";
import { collectionsIn } from "../../bench/long-turn.ts";
import { LoopDelay } from "../../bench/loop-delay.ts";

test("a loop that ticks on time has no delay", () => {
  const delay = new LoopDelay(0, 0);
  for (let ms = 1; ms <= 1_000; ms++) delay.tick(ms, 0);
  expect(delay.read()).toMatchObject({ count: 1_000, stalls: 0, cpuMaxMs: 0 });
  expect(delay.read().maxMs).toBeLessThan(0.01);
});

test("a stall is met by all that was due in it, each by what was left of it", () => {
  const delay = new LoopDelay(0, 0);
  delay.tick(101, 5);
  for (let ms = 102; ms <= 1_000; ms++) delay.tick(ms, 5);
  const { count, maxMs, p999Ms, stalls, cpuMaxMs } = delay.read();
  expect({ count, stalls, cpuMaxMs }).toEqual({ count: 1_000, stalls: 1, cpuMaxMs: 5 });
  expect(maxMs).toBeCloseTo(100, 0);
  // One deadline in a thousand was missed by more than 99 ms.
  expect(p999Ms).toBeCloseTo(99, 0);
});

test("a tick before anything is due records nothing", () => {
  const delay = new LoopDelay(10, 0);
  delay.tick(10.5, 1);
  expect(delay.read()).toEqual({ count: 0, p999Ms: 0, maxMs: 0, stalls: 0, cpuMaxMs: 1, longTurns: [] });
});

test("processor time is that between two ticks, not their sum", () => {
  const delay = new LoopDelay(0, 40);
  delay.tick(1, 43);
  delay.tick(2, 45);
  expect(delay.read().cpuMaxMs).toBe(3);
});

test("of turns that took long the longest five are kept, with when they were", () => {
  const delay = new LoopDelay(0, 0);
  let cpuMs = 0;
  for (const [index, tookMs] of [11, 30, 12, 9, 40, 13, 14].entries()) {
    cpuMs += tookMs;
    delay.tick(100 * (index + 1), cpuMs);
  }
  const { longTurns } = delay.read();
  expect(longTurns.map((turn) => turn.cpuMs)).toEqual([40, 30, 14, 13, 12]);
  expect(longTurns[0]).toEqual({ startMs: 400, endMs: 500, cpuMs: 40 });
});

test("a collection belongs to the turn that it ran in", () => {
  const turn = { startMs: 10, endMs: 30, cpuMs: 15 };
  const collection = (startMs: number, durationMs: number) => ({
    kind: "full collection",
    startMs,
    durationMs,
  });
  const inside = [collection(9, 2), collection(12, 5), collection(29, 4)];
  expect(collectionsIn(turn, [collection(4, 5), ...inside, collection(30, 5)])).toEqual(inside);
});
