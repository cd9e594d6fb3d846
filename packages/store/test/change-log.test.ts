import { expect, test } from "vitest";
import { ChangeLog } from "../src/change-log.ts";

test("a new sample does not invalidate the start of its bucket", () => {
  const log = new ChangeLog();
  log.note([{ timestampMs: 600_000 }]);
  log.note([{ timestampMs: 725_000 }]);
  expect(log.firstChangedAfter(1, 0, 900_000)).toBe(720_000);
  expect(log.firstChangedAfter(1, 0, 600_000)).toBe(Number.POSITIVE_INFINITY);
  expect(log.firstChangedAfter(0, 0, 900_000)).toBe(600_000);
  log.note([{ timestampMs: 800_000 }, { timestampMs: 615_000 }]);
  expect(log.firstChangedAfter(1, 0, 900_000)).toBe(610_000);
});

test("no change is missed after hours of samples, some of them late", () => {
  const log = new ChangeLog();
  const timestampsMs = Array.from({ length: 2_000 }, (_, i) => 7_001 * (i % 97 === 96 ? i - (i % 41) : i));
  for (const timestampMs of timestampsMs) log.note([{ timestampMs }]);
  for (let change = 0; change < timestampsMs.length; change++) {
    const slackMs = Math.min(...timestampsMs.slice(change)) - log.firstChangedAfter(change, 0, 1e9);
    expect(slackMs).toBeGreaterThanOrEqual(0);
    expect(slackMs).toBeLessThan(300_000);
  }
});
