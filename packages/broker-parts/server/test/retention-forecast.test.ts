import { Kind } from "@mon/store";
import { SeriesRetention } from "@mon/store/internal";
import { expect, it } from "vitest";
import { RetentionForecast } from "../src/usage/retention-forecast.ts";
import { UsageReport } from "../src/usage/usage-report.ts";

const dayMs = 86_400_000;

it("extends the growth of the active series to the retention of their rule", () => {
  const rule = { hosts: "*", match: "up", retentionMs: 400 * dayMs };
  const selectors = [[{ label: "__name__", type: "=" as const, value: "up" }]];
  const bySeries = new SeriesRetention([{ retentionMs: 9 * dayMs, rules: [{ ...rule, selectors }] }]);
  const forecast = new RetentionForecast({ rules: [rule], bySeries });
  const growthOf = (name: string, packedMs: number) => ({
    series: { name, labels: [], kind: Kind.gauge },
    bytes: 300,
    samplesPerSecond: 0.1,
    packedBytes: 200,
    packedMs,
  });
  forecast.add("web-1", growthOf("up", 2 * dayMs), true);
  forecast.add("gone-1", growthOf("up", 2 * dayMs), false);
  forecast.add("web-1", growthOf("new", 0), true);
  expect(forecast.rows).toMatchObject([
    {
      match: "up",
      series: 2,
      bytes: 600,
      bytesPerDay: expect.closeTo(100),
      forecastBytes: expect.closeTo(40_100),
    },
    { match: "", series: 1, bytes: 300, forecastBytes: expect.closeTo(129_600) },
  ]);
});

it.each([2, 3, 10])("measures the same growth when %i brokers share the hours of a series", (brokers) => {
  const bySeries = new SeriesRetention([{ retentionMs: 9 * dayMs, rules: [] }]);
  const forecast = new RetentionForecast({ rules: [], bySeries });
  const copies = 2;
  const bytes = (copies * 3_000) / brokers;
  const share = {
    series: { name: "up", labels: [], kind: Kind.gauge },
    bytes,
    packedBytes: bytes,
    packedMs: dayMs,
    firstMs: dayMs,
    lastMs: 2 * dayMs,
    recentSamples: 1,
    hasToday: true,
    hasYesterday: false,
  };
  const host = { hostId: "web-1", series: [share], recentMs: 60_000, missing: [] };
  new UsageReport(forecast).addHost(
    Array.from({ length: brokers }, () => host),
    copies,
  );
  expect(forecast.rows).toMatchObject([{ bytesPerDay: expect.closeTo(3_000) }]);
});
