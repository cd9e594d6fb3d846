import { expect, it } from "vitest";
import { defaultSilenceOptions, ReportDeadlines } from "../../src/silence/report-deadlines.ts";

it.each([10_000, 15_000, 30_000, 60_000])(
  "an interval that grows to %i ms is learned in seven reports, also while reports may be missed",
  (intervalMs) => {
    for (const mayHaveMissed of [false, true]) {
      const deadlines = new ReportDeadlines(0, defaultSilenceOptions, {
        mayEnd: () => false,
        isDown: () => false,
        mayHaveMissed: () => mayHaveMissed,
      });
      for (let atMs = 0; atMs <= 600_000; atMs += 5_000) deadlines.heard("web", { atMs });
      for (let i = 1; i <= 7; i++) deadlines.heard("web", { atMs: 600_000 + i * intervalMs });
      expect.soft(deadlines.reporting("web")?.intervalMs, `${mayHaveMissed}`).toBeCloseTo(intervalMs);
    }
  },
);
