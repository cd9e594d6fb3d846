import { RollingLatency, RollingRate } from "@mon/runtime";
import { fragmentFromSamples } from "@mon/store";
import fc from "fast-check";
import { Registry } from "prom-client";
import { describe, expect, it, test } from "vitest";
import { metricValue } from "../../../../tools/harness/metrics-text.ts";
import { ReportAges } from "../src/observe/report-ages.ts";

const runs = { seed: Number(process.env.SEED ?? Date.now() % 1e9), numRuns: 200 };

describe("RollingLatency", () => {
  it(`is within 10 % above the exact quantile (SEED=${runs.seed})`, () => {
    fc.assert(
      fc.property(
        fc.array(fc.double({ min: 0.002, max: 500_000, noNaN: true }), { minLength: 1, maxLength: 500 }),
        (durations) => {
          const latency = new RollingLatency();
          for (const duration of durations) latency.record(duration, 1_000);
          const sorted = durations.toSorted((a, b) => a - b);
          const exact = (share: number): number => sorted[Math.ceil(sorted.length * share) - 1]!;
          const { count, p50Ms, p99Ms, maxMs } = latency.summary(2_000);
          expect(count).toBe(durations.length);
          expect(maxMs).toBe(sorted.at(-1));
          for (const [got, wanted] of [
            [p50Ms, exact(0.5)],
            [p99Ms, exact(0.99)],
          ] as const) {
            expect(got).toBeGreaterThanOrEqual(wanted * (1 - 1e-9));
            expect(got).toBeLessThanOrEqual(wanted * 1.1);
          }
        },
      ),
      runs,
    );
  });

  it("counts all durations since the start up to each power of two, which is among them", () => {
    const latency = new RollingLatency();
    for (const [i, duration] of [0.2, 0.5, 0.6, 1, 1.01, 64, 100_000].entries())
      latency.record(duration, i * 1e9);
    const counts = new Map(latency.buckets().map(({ upToMs, count }) => [upToMs, count]));
    expect([0.5, 1, 2, 32, 64, 16_384].map((upToMs) => counts.get(upToMs))).toEqual([2, 4, 5, 5, 6, 6]);
    expect(latency.total.count).toBe(7);
  });

  it("is all zero while nothing was measured", () => {
    expect(new RollingLatency().summary(0)).toEqual({ count: 0, p50Ms: 0, p95Ms: 0, p99Ms: 0, maxMs: 0 });
  });

  it("takes durations below and beyond its buckets", () => {
    const latency = new RollingLatency();
    for (const duration of [0, 1e-6, 1e9]) latency.record(duration, 0);
    const { count, p50Ms, maxMs } = latency.summary(0);
    expect(count).toBe(3);
    expect(p50Ms).toBeLessThan(0.002);
    expect(maxMs).toBe(1e9);
  });

  it("remembers at least five sixths of its window and at most all of it", () => {
    const latency = new RollingLatency(60_000);
    latency.record(5, 0);
    expect(latency.summary(50_000).count).toBe(1);
    expect(latency.summary(60_001).count).toBe(0);
    for (let nowMs = 0; nowMs <= 300_000; nowMs += 1_000) latency.record(1, nowMs);
    const { count, maxMs } = latency.summary(300_000);
    expect(count).toBeGreaterThanOrEqual(50);
    expect(count).toBeLessThanOrEqual(61);
    expect(latency.total).toEqual({ count: 302, sumMs: 306 });
    expect(maxMs).toBe(1);
  });
});

test("a report that comes from the future is counted below an age of 0, and one of each flush is looked at", async () => {
  const registry = new Registry();
  const ages = new ReportAges();
  ages.addTo(registry);
  const nowMs = 1_700_000_000_000;
  const reportAt = (timestampMs: number) => fragmentFromSamples("web-1", timestampMs, []);
  ages.record([reportAt(0), reportAt(nowMs + 60_000)], nowMs);
  ages.record([reportAt(nowMs - 500)], nowMs);
  ages.record([], nowMs);
  const text = await registry.metrics();
  const upTo = (le: string): number => metricValue(text, "mon_report_age_seconds_bucket", { le });
  expect([upTo("-300"), upTo("-30"), upTo("0"), upTo("1"), upTo("+Inf")]).toEqual([0, 1, 1, 2, 2]);
});

describe("RollingRate", () => {
  it("is the increase a second over its window", () => {
    const rate = new RollingRate(10_000);
    for (let second = 0; second <= 30; second++) rate.read(second * 500, second * 1_000);
    expect(rate.perSecond).toBe(500);
  });

  it("falls to zero within its window once nothing comes", () => {
    const rate = new RollingRate(10_000);
    for (let second = 0; second <= 30; second++) rate.read(Math.min(second, 10) * 500, second * 1_000);
    expect(rate.perSecond).toBe(0);
  });

  it("is zero before two readings", () => {
    const rate = new RollingRate();
    expect(rate.perSecond).toBe(0);
    rate.read(1_000, 0);
    expect(rate.perSecond).toBe(0);
  });
});
