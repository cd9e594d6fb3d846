import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { systemClock } from "../src/node/system-clock.ts";

const day = 86_400_000;

beforeEach(() => {
  vi.useFakeTimers();
});

afterEach(() => {
  vi.useRealTimers();
});

test("a timer waits longer than Node's can", async () => {
  const callback = vi.fn();
  systemClock.setTimeout(callback, 365 * day);
  await vi.advanceTimersByTimeAsync(365 * day - 1);
  expect(callback).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(1);
  expect(callback).toHaveBeenCalledOnce();
});

test("a long timer can be called off at any time", async () => {
  const callback = vi.fn();
  const timer = systemClock.setTimeout(callback, 30 * day);
  await vi.advanceTimersByTimeAsync(29 * day);
  timer.cancel();
  expect(vi.getTimerCount()).toBe(0);
  await vi.advanceTimersByTimeAsync(day);
  expect(callback).not.toHaveBeenCalled();
});
