import { expect, it } from "vitest";
import { Format } from "../src/i18n/format.ts";

it("shows the timestamps in a text of the broker in the page's zone", () => {
  const format = new Format("en", "Asia/Shanghai", () => Date.parse("2026-12-28T12:00:00Z"));
  expect(format.withLocalTimes("no report since 2026-12-27T19:25:03.029Z, usually every 15 s")).toBe(
    "no report since Dec 28 03:25:03, usually every 15 s",
  );
});
