import { getEventListeners } from "node:events";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { systemClock } from "../src/node/system-clock.ts";
import { sleep } from "../src/sleep.ts";

beforeEach(() => {
  vi.useFakeTimers();
});

afterEach(() => {
  vi.useRealTimers();
});

it("resolves after the delay, and leaves no listener on the signal", async () => {
  const { signal } = new AbortController();
  const woken = vi.fn();
  void sleep(systemClock, 100, signal).then(woken);
  await vi.advanceTimersByTimeAsync(99);
  expect(woken).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(1);
  expect(woken).toHaveBeenCalledOnce();
  expect(getEventListeners(signal, "abort")).toEqual([]);
});

it("rejects with the reason of an abort during or before it, and leaves no timer", async () => {
  const controller = new AbortController();
  const sleeping = sleep(systemClock, 100, controller.signal);
  controller.abort("stopped");
  await expect(sleeping).rejects.toBe("stopped");
  await expect(sleep(systemClock, 100, controller.signal)).rejects.toBe("stopped");
  expect(vi.getTimerCount()).toBe(0);
});
