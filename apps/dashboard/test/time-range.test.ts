import { expect, it } from "vitest";
import { namedRange, rangeFromInput, shifted, timestampFromText, zoomedOut } from "../src/time/time-range.ts";

const nowMs = Date.parse("2026-03-29T12:00:00Z");

it.each([
  ["03:00", "04:00", "UTC", "2026-03-29T03:00:00Z", "2026-03-29T04:00:00Z"],
  ["23:00-01:00", "now", "UTC", "2026-03-28T23:00:00Z", "2026-03-29T01:00:00Z"],
  ["０３：００到０４：００", "", "Asia/Shanghai", "2026-03-28T19:00:00Z", "2026-03-28T20:00:00Z"],
  // Daylight saving time began in this night.
  ["01:00", "04:00", "Europe/Berlin", "2026-03-29T00:00:00Z", "2026-03-29T02:00:00Z"],
  ["2026-03-01 14:30", "15:00", "UTC", "2026-03-01T14:30:00Z", "2026-03-01T15:00:00Z"],
  ["03:00", "now", "UTC", "2026-03-29T03:00:00Z", "now"],
  ["now-2h", "", "UTC", "now-2h", "now"],
])("reads %j to %j in %s", (from, to, zone, expectedFrom, expectedTo) => {
  expect(rangeFromInput({ from, to }, nowMs, zone)).toEqual({ from: expectedFrom, to: expectedTo });
});

it.each([
  ["now-1M", "2026-02-28T12:00:00Z"],
  ["now-1m", "2026-03-29T11:59:00Z"],
  ["now-1y2M1H", "2025-01-29T11:00:00Z"],
])("reads %s as %s", (text, expected) => {
  expect(timestampFromText(text, nowMs, "UTC")).toBe(Date.parse(expected));
});

it.each([
  ["now-99999999999y", "now", "from"],
  ["2026-02-30", "now", "from"],
  ["now-99999999w", "now", "from"],
  ["now-1h", "25:00", "to"],
  ["now-1h", "now-2h", "order"],
])("refuses %j to %j", (from, to, problem) => {
  expect(rangeFromInput({ from, to }, nowMs, "UTC")).toBe(problem);
});

it("takes yesterday from the calendar of the zone", () => {
  expect(namedRange("yesterday", nowMs, "Asia/Shanghai")).toEqual({
    from: "2026-03-27T16:00:00Z",
    to: "2026-03-28T16:00:00Z",
  });
});

it("becomes relative again when it reaches the present", () => {
  const interval = { startMs: nowMs - 4_000_000, endMs: nowMs - 400_000 };
  expect(zoomedOut(interval, nowMs)).toEqual({ from: "now-2h", to: "now" });
  expect(shifted(interval, 1, nowMs)).toEqual({ from: "now-1h", to: "now" });
});
