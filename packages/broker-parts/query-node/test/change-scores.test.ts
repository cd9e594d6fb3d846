import { Labels } from "@mon/promql";
import fc from "fast-check";
import { assert, describe, expect, it } from "vitest";
import { seededCount } from "../../../../tools/harness/seeded-count.ts";
import { Comparison } from "../src/changes/comparison.ts";
import { valueAtRank } from "../src/changes/quantile.ts";
import {
  causes,
  type Disturbance,
  fleetSeries,
  incident,
  isPlanted,
  seededRandom,
} from "./support/incident-fleet.ts";

const minuteMs = 60_000;
const startMs = Date.UTC(2026, 0, 6, 3);
const periods = { baselineStartMs: startMs - 60 * minuteMs, startMs, endMs: startMs + 60 * minuteMs };

/** A series' value by the minutes since the window's start; undefined where it has no sample. */
type Shape = (minute: number) => number | undefined;

function seriesOf(shape: Shape, labels: Record<string, string> = {}, intervalMinutes = 4) {
  const minutes = Array.from({ length: 120 / intervalMinutes + 1 }, (_, i) => i * intervalMinutes - 60);
  const samples = minutes
    .map((minute) => ({ minute, value: shape(minute) }))
    .filter(({ value }) => value !== undefined);
  return {
    labels: Labels.from(Object.entries({ __name__: "load", instance: "web-1", ...labels })),
    timestampsMs: Float64Array.from(samples, ({ minute }) => startMs + minute * minuteMs),
    values: Float64Array.from(samples, ({ value }) => value!),
  };
}

function changeOf(shape: Shape, isRate = false, intervalMinutes = 4) {
  const comparison = new Comparison(periods, 5);
  comparison.add(seriesOf(shape, {}, intervalMinutes), isRate);
  return comparison.hosts.top(1)[0]?.series[0];
}

const step =
  (before: number, during: number, from = 0, to = 61): Shape =>
  (minute) =>
    minute >= from && minute < to ? during : before;

describe("a series", () => {
  it.each<[string, Shape, string, number | undefined, number | undefined, number]>([
    ["rises", step(2, 8), "rose", 2, 8, 0],
    ["falls", step(8, 2), "fell", 8, 2, 0],
    ["rises from zero", step(0, 1), "rose", 0, 1, 0],
    ["falls below zero", step(-2, -8), "fell", -2, -8, 0],
    ["rises by a quarter", step(4, 5), "rose", 4, 5, 0],
    ["rises for a fifth of the window", step(2, 8, 20, 32), "rose", 2, 8, 20],
    ["rose before the window", step(2, 8, -20, 20), "rose", 2, 8, -20],
    [
      "rises after one spike in the baseline",
      (minute) => (minute === -40 ? 1e6 : step(2, 8)(minute)),
      "rose",
      2,
      8,
      0,
    ],
    [
      "rises between NaNs",
      (minute) => (minute % 20 === 8 ? Number.NaN : step(2, 8)(minute)),
      "rose",
      2,
      8,
      0,
    ],
    ["appears", (minute) => (minute >= 12 ? 3 : undefined), "appeared", undefined, 3, 12],
    ["stops", (minute) => (minute <= 12 ? 3 : undefined), "stopped", 3, undefined, 12],
    ["pauses", (minute) => (minute > 8 && minute < 48 ? undefined : 3), "stopped", 3, undefined, 8],
  ])("is reported when it %s", (_, shape, kind, before, during, since) => {
    expect(changeOf(shape)).toMatchObject({ kind, before, during, sinceMs: startMs + since * minuteMs });
  });

  it.each<[string, Shape]>([
    ["is constant", () => 7],
    ["is zero", () => 0],
    ["changes by 5 %", step(100, 105)],
    ["grows steadily from zero", (minute) => minute + 60],
    ["follows a daily cycle", (minute) => 1 + 0.7 * Math.sin((2 * Math.PI * (minute - 180)) / 1_440)],
    ["has spikes like those of the baseline", (minute) => (minute % 20 === 0 ? 50 : 1)],
    ["alternates as in the baseline", (minute) => ((minute + 60) % 24 < 8 ? 9 : 1)],
    ["misses two samples", (minute) => (minute === 8 || minute === 12 ? undefined : 3)],
    ["stopped early in the baseline", (minute) => (minute < -35 ? 3 : undefined)],
    ["has three samples in the baseline", (minute) => (minute < -12 ? undefined : step(2, 8)(minute))],
  ])("is not reported when it %s", (_, shape) => {
    expect(changeOf(shape)).toBeUndefined();
  });

  it("is reported when a leak begins", () => {
    expect(changeOf((minute) => 10 + Math.max(0, minute) / 4)?.kind).toBe("rose");
  });

  it("scores higher for a larger and for a longer change", () => {
    const scores = [step(2, 3, 0, 8), step(2, 8, 0, 8), step(2, 8), step(2, 80)].map(
      (shape) => changeOf(shape)!.score,
    );
    expect(scores).toEqual([...new Set(scores)].sort());
  });

  it("has a chart that is empty only where samples are missing", () => {
    const { chart } = changeOf((minute) => (minute > 30 ? undefined : 3))!;
    const emptyFromMs = chart.startMs + chart.points.findIndex(Number.isNaN) * chart.stepMs;
    expect(chart.points.join()).toMatch(/^(3,)+(NaN,?)+$/);
    expect(emptyFromMs).toBeGreaterThan(startMs + 28 * minuteMs);
    expect(emptyFromMs).toBeLessThanOrEqual(startMs + 28 * minuteMs + chart.stepMs);
    expect(changeOf(step(2, 8), false, 0.25)!.chart.points).toHaveLength(58);
  });

  it("gives finite figures whatever its values", () => {
    const value = fc.oneof(fc.double(), fc.constantFrom(0, 1, 1e308, -1e308, 5e-324, undefined));
    fc.assert(
      fc.property(
        value,
        fc.array(value, { minLength: 1, maxLength: 31 }),
        fc.boolean(),
        (usual, values, isRate) => {
          const change = changeOf(
            (minute) => (values.length > (60 - minute) / 4 ? values[(60 - minute) / 4] : usual),
            isRate,
          );
          if (change === undefined) return;
          assert(change.score > 0 && change.score <= 1);
          assert([change.before ?? 0, change.during ?? 0, change.sinceMs].every(Number.isFinite));
        },
      ),
      { numRuns: 500 },
    );
  });
});

describe("a counter", () => {
  it("is compared by its rate", () => {
    const change = changeOf((minute) => 600 * (minute + 60) + 3_000 * Math.max(0, minute - 8), true);
    expect(change).toMatchObject({ kind: "rose", before: 10, during: 60, sinceMs: startMs + 8 * minuteMs });
  });

  it("is not reported for resets", () => {
    expect(changeOf((minute) => 600 * (minute < 0 ? minute + 1_000 : minute % 8), true)).toBeUndefined();
  });

  it("is reported when it stays at zero after a reset", () => {
    const change = changeOf((minute) => (minute < 0 ? 600 * (minute + 60) : 0), true);
    expect(change).toMatchObject({ kind: "fell", before: 10, during: 0 });
  });

  it("is not reported for a few rare events", () => {
    expect(changeOf((minute) => Math.max(0, Math.floor(minute / 8)), true)).toBeUndefined();
  });
});

describe("the ranking", () => {
  it("puts a host with several changed metrics above one with many series of one metric", () => {
    const comparison = new Comparison(periods, 5);
    for (let i = 0; i < 2_000; i++)
      comparison.add(seriesOf(step(2, 9), { instance: "large", id: `${i}` }), false);
    comparison.add(seriesOf(step(4, 5), { instance: "large", __name__: "memory" }), false);
    for (const name of ["cpu", "disk", "queue"])
      comparison.add(seriesOf(step(2, 8), { instance: "small", __name__: name }), false);
    const [first, second] = comparison.hosts.top(10);
    expect([first!.name, second!.name, second!.changed]).toEqual(["small", "large", 2_001]);
    expect(second!.series.map(({ labels }) => labels.get("__name__"))).toEqual([
      "load",
      "load",
      "load",
      "load",
      "memory",
    ]);
  });

  it("puts a host that stopped above many on which a few series did", () => {
    const comparison = new Comparison(periods, 5);
    const stopping: Shape = (minute) => (minute <= 12 ? 3 : undefined);
    for (let host = 0; host < 10; host++) {
      for (let id = 0; id < 4; id++) {
        const shape = host === 9 || id === 0 ? stopping : step(3, 3);
        comparison.add(seriesOf(shape, { instance: `h${host}`, id: `${id}` }), false);
      }
    }
    expect(comparison.hosts.top(1)[0]!.name).toBe("h9");
  });

  it("keeps the best of more hosts than it holds series for", () => {
    const comparison = new Comparison(periods, 5);
    for (let i = 0; i < 2_500; i++)
      comparison.add(seriesOf(step(2, i % 1_000 === 7 ? 90 : 4), { instance: `h${i}` }), false);
    expect(comparison.hosts.top(3).map(({ name, series }) => [name, series.length])).toEqual([
      ["h1007", 1],
      ["h2007", 1],
      ["h7", 1],
    ]);
    expect(comparison.hosts.changedCount).toBe(2_500);
  });

  it("selects the value that sorting would", () => {
    const random = seededRandom(1);
    for (let length = 1; length <= 60; length++) {
      const values = Float64Array.from({ length }, () => Math.floor(20 * random()));
      const rank = Math.floor(length * random());
      expect(valueAtRank(values.slice(), length, rank)).toBe(values.sort()[rank]);
    }
  });
});

describe("a fleet", () => {
  const calm = { intervalMs: 4 * minuteMs, noise: 0.03, memory: 0, cycle: 0.4, restarts: 0 };
  /** With each, the most hosts of 120 that a quiet window may list. */
  const disturbances: [string, Omit<Disturbance, "seed">, number][] = [
    ["little noise", calm, 0],
    ["15 % noise and some restarts", { ...calm, noise: 0.15, restarts: 0.3 }, 3],
    ["30 % noise, strong cycles and hourly restarts", { ...calm, noise: 0.3, cycle: 0.6, restarts: 1 }, 4],
    ["noise that lasts for a quarter of an hour", { ...calm, noise: 0.2, memory: 0.8, restarts: 0.3 }, 18],
    ["cycles whose peak is nine times the trough", { ...calm, cycle: 0.8 }, 3],
    ["a sample a minute", { ...calm, intervalMs: minuteMs, noise: 0.3, memory: 0.5, restarts: 0.5 }, 6],
  ];
  /** In minutes from the incident's start. It lasts for 40. */
  const windows = [
    [0, 40],
    [0, 60],
    [-20, 25],
    [15, 55],
    [10, 22],
    [-60, 120],
  ] as const;

  function rankedHosts(disturbance: Disturbance, from: number, to: number) {
    const [windowStartMs, endMs] = [incident.startMs + from * minuteMs, incident.startMs + to * minuteMs];
    const baselineStartMs = windowStartMs - Math.max(60, to - from) * minuteMs;
    const comparison = new Comparison({ baselineStartMs, startMs: windowStartMs, endMs }, 5);
    for (const series of fleetSeries(disturbance, baselineStartMs, endMs))
      comparison.add(series, series.labels.get("__name__").endsWith("_total"));
    return comparison.hosts.top(120);
  }

  describe.each(disturbances)("with %s", (_, disturbance, quietHostsMax) => {
    const seeds = Array.from({ length: seededCount(1, 5) }, (_, seed) => 100 * seed + 1);

    it("has the causes among the top ten hosts, and only planted hosts there, however the window is drawn", () => {
      for (const seed of seeds) {
        for (const [index, [from, to]] of windows.entries()) {
          const top = rankedHosts({ ...disturbance, seed: seed + index }, from, to)
            .slice(0, 10)
            .map(({ name }) => name);
          const context = `seed ${seed + index}, minutes ${from} to ${to}`;
          expect(top.filter(isPlanted), context).toHaveLength(10);
          expect(top, context).toEqual(expect.arrayContaining([...causes]));
        }
      }
    });

    it("has few hosts in a quiet window, and those with low scores", () => {
      for (const seed of seeds) {
        const hosts = rankedHosts({ ...disturbance, seed }, 300, 360);
        expect(hosts.length, `seed ${seed}`).toBeLessThanOrEqual(quietHostsMax);
        expect(hosts[0]?.score ?? 0, `seed ${seed}`).toBeLessThan(0.5);
      }
    });
  });
});
