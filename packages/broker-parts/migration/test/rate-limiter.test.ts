import { expect, it } from "vitest";
import type { Clock } from "../src/index.ts";
import { RateLimiter } from "../src/rate-limiter.ts";

it("copying goes on at its rate when the clock is set back", async () => {
  let nowMs = 1_767_225_600_000;
  let upMs = 0;
  const waits: number[] = [];
  const clock: Clock = {
    now: () => nowMs,
    monotonicNow: () => upMs,
    setTimeout(callback, delayMs) {
      waits.push(delayMs);
      upMs += delayMs;
      callback();
      return { cancel() {} };
    },
  };
  const limiter = new RateLimiter(clock, 1_000);
  const { signal } = new AbortController();
  await limiter.take(500, signal);
  nowMs -= 3_600_000;
  await limiter.take(500, signal);
  expect(waits).toEqual([500, 500]);
});
