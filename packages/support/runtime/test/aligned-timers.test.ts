import { expect, it } from "vitest";
import { alignedDelayMs } from "../src/aligned-timers.ts";

it.each([125, 250, 1_000, 5_000])(
  "moves a timer of %i ms to the grid, and never makes it late or much faster",
  (periodMs) => {
    for (let startMs = 0.3; startMs < 1_000; startMs += 37) {
      let nowMs = startMs;
      for (let run = 0; run < 8; run++) {
        const delayMs = alignedDelayMs(periodMs, nowMs);
        expect(delayMs).toBeLessThanOrEqual(periodMs);
        expect(delayMs).toBeGreaterThanOrEqual(0.75 * periodMs);
        nowMs += delayMs + 0.4;
      }
      expect(nowMs % Math.min(periodMs, 1_000)).toBeLessThan(4);
    }
  },
);
