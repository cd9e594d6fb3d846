import { expect, it } from "vitest";
import { renderLong } from "../../bench/long/page.ts";
import { fleetOf, samplesOf } from "../../bench/long/workload.ts";

it("the histories have their full size", () => {
  const samples = (["month", "year", "day"] as const).map((name) => samplesOf(fleetOf(name, 0)));
  expect(samples).toEqual([89_856_000, 136_656_000, 163_584_000]);
});

it("the page compares each figure with that of VictoriaMetrics", () => {
  const timing = (medianMs: number) => ({
    medianMs,
    firstMs: 0,
    cpuSeconds: 0,
    difference: { values: 1, different: 0 },
  });
  const loads = [30, 10].map((cpuSeconds) => ({
    cpuSeconds,
    residentBytesMax: 1,
    diskBytes: 1,
    isReused: false,
  }));
  const queries = [
    { name: "range", isInstant: false, mon: timing(160), peer: timing(100) },
    { name: "instant", isInstant: true, mon: timing(10), peer: timing(100) },
  ];
  const page = renderLong([{ name: "month", loads, queries, footprints: [] }], 3);
  expect(page).toMatch(/geometric mean.* 0\.40 /);
  expect(page).toMatch(/instant over 29 days.* 0\.10 /);
  expect(page).toMatch(/loading, CPU seconds.* 3\.00 /);
});
