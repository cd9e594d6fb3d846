import { expect, it } from "vitest";
import { Format } from "../src/i18n/format.ts";

it("shows the timestamps in a text of the broker in the page's zone", () => {
  const format = new Format("en", "Asia/Shanghai", () => Date.parse("2026-12-28T12:00:00Z"));
  expect(format.withLocalTimes("no report since 2026-12-27T19:25:03.029Z, usually every 15 s")).toBe(
    "no report since Dec 28 03:25:03, usually every 15 s",
  );
});

it("keeps the labels of a time axis short in another year", () => {
  const format = new Format("zh", "UTC", () => Date.parse("2027-01-02"));
  const atMs = Date.parse("2026-12-01");
  expect([7, 30].map((days) => format.tick(atMs, days * 86_400_000))).toEqual(["12月1日", "2026-12"]);
  expect(format.date(atMs)).toBe("2026年12月1日");
});

it("adds the date to a time if its interval spans several days in the zone", () => {
  const atMs = Date.UTC(2026, 5, 3, 15);
  const interval = { startMs: atMs, endMs: atMs + 7_200_000 };
  expect(new Format("en", "UTC", () => atMs).timeWithin(atMs, interval)).toBe("15:00");
  expect(new Format("en", "Asia/Shanghai", () => atMs).timeWithin(atMs, interval)).toBe("Jun 3 23:00");
});
