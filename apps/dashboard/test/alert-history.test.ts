import { expect, it } from "vitest";
import { pointsOf, withoutThreshold } from "../src/alerts/alert-history.ts";

it.each([
  ["disk_used_ratio > 0.9", "disk_used_ratio"],
  ["rate(errors[5m]) / rate(calls[5m]) >= 1e-2\n", "rate(errors[5m]) / rate(calls[5m])"],
  ["up == 0", "up"],
  ['absent(up{job!="1"})', 'absent(up{job!="1"})'],
  ["a > b", "a > b"],
])("the chart of %s shows %s", (query, watched) => {
  expect(withoutThreshold(query)).toBe(watched);
});

it("takes the series whose labels the alert has", () => {
  const series = ["a", "b"].map((instance, value) => ({
    metric: { __name__: "up", instance },
    values: [[60, `${value}`]] as const,
  }));
  expect(pointsOf(series, { alertname: "Down", instance: "b" })).toEqual([{ timeMs: 60_000, value: 1 }]);
  expect(pointsOf(series, { instance: "c" })).toEqual([]);
});
