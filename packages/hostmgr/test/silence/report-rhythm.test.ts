import fc from "fast-check";
import { expect, it } from "vitest";
import { ReportRhythm } from "../../src/silence/report-rhythm.ts";

const interval = fc.integer({ min: 1_000, max: 300_000 });
const noise = fc.double({ min: -1, max: 1, noNaN: true });

/** A host that has reported at these times, whose timestamps are as much earlier. */
function rhythmOf(reports: readonly (readonly [atMs: number, delayMs?: number])[]): ReportRhythm {
  const [[firstMs, delayMs] = [0]] = reports;
  const rhythm = new ReportRhythm(firstMs, delayMs);
  for (const [atMs, delay] of reports.slice(1)) rhythm.heard(atMs, delay);
  return rhythm;
}

/** A property of each rhythm, with reports that are up to a tenth of the interval early or late. */
function forRhythms(holds: (intervalMs: number, reports: (readonly [number, number?])[]) => void): void {
  fc.assert(
    fc.property(interval, fc.array(noise, { minLength: 10, maxLength: 60 }), (intervalMs, early) => {
      holds(
        intervalMs,
        early.map((part, i) => [(i + part / 10) * intervalMs] as const),
      );
    }),
  );
}

it("an interval is known after four reports", () => {
  expect(rhythmOf([[0], [15_000], [30_000]]).intervalMs).toBeUndefined();
  expect(rhythmOf([[0], [15_000], [30_000], [45_000]]).intervalMs).toBeCloseTo(15_000);
});

it("a host may lose a report, and is silent before three of its intervals have passed", () => {
  forRhythms((intervalMs, reports) => {
    const { silentAfterMs } = rhythmOf(reports);
    expect(silentAfterMs).toBeGreaterThan(2.2 * intervalMs);
    expect(silentAfterMs).toBeLessThan(2.8 * intervalMs);
  });
});

it("the interval is that of the timestamps, and a repeated timestamp teaches nothing", () => {
  const delays = [0, 5_000, 1_000, 4_000, 0, 5_000];
  expect(rhythmOf(delays.map((delayMs, i) => [i * 15_000 + delayMs, delayMs])).intervalMs).toBeCloseTo(
    15_000,
  );
  expect(rhythmOf(Array.from({ length: 30 }, (_, i) => [i * 120, i * 120])).intervalMs).toBeUndefined();
});

it("an outage and its backlog change nothing", () => {
  forRhythms((intervalMs, reports) => {
    const rhythm = rhythmOf(reports);
    const before = rhythm.silentAfterMs;
    const backMs = rhythm.lastMs + 200 * intervalMs;
    for (let i = 0; i < 200; i++) rhythm.heard(backMs + i * 100, (200 - i) * intervalMs);
    for (let i = 1; i <= 2; i++) rhythm.heard(backMs + 20_000 + i * intervalMs);
    expect(Math.abs(rhythm.silentAfterMs / before - 1)).toBeLessThan(0.1);
  });
});

it("a host that begins with a backlog has the interval of its timestamps", () => {
  forRhythms((intervalMs, reports) => {
    const backlog = reports.map(
      ([atMs], i) =>
        [Math.floor(i / 4) * 100, Math.max(0, (reports.length - 1) * intervalMs - atMs)] as const,
    );
    const rhythm = rhythmOf(backlog);
    expect(rhythm.intervalMs).toBeUndefined();
    const { lastMs } = rhythm;
    for (let i = 1; i <= 3; i++) rhythm.heard(lastMs + i * intervalMs);
    expect(rhythm.intervalMs! / intervalMs).toBeCloseTo(1, 0);
    expect(rhythm.silentAfterMs).toBeGreaterThan(1.5 * intervalMs);
  });
});

it("reports that come in batches count as one", () => {
  forRhythms((intervalMs, reports) => {
    const batches = reports.flatMap(([atMs]) =>
      [3, 2, 1, 0].map((i) => [atMs + (3 - i) * 5, (i * intervalMs) / 4] as const),
    );
    const { silentAfterMs } = rhythmOf(batches);
    expect(silentAfterMs).toBeGreaterThan(2.1 * intervalMs);
    expect(silentAfterMs).toBeLessThan(2.9 * intervalMs);
  });
});

it.each([
  ["slower", 10_000, 60_000],
  ["faster", 60_000, 10_000],
])("a host that becomes %s gets its new interval", (_, beforeMs, afterMs) => {
  const rhythm = rhythmOf(Array.from({ length: 30 }, (_, i) => [i * beforeMs] as const));
  const fromMs = rhythm.lastMs;
  let alarms = 0;
  for (let i = 1; i <= 200; i++) {
    if (afterMs > rhythm.silentAfterMs) alarms++;
    rhythm.heard(fromMs + i * afterMs);
  }
  expect(rhythm.intervalMs! / afterMs).toBeCloseTo(1, 1);
  expect(alarms).toBeLessThan(2);
});

it("a host without a rhythm may be silent for long", () => {
  const seconds = [1, 41, 44, 134, 141, 143, 263, 278, 338, 343, 373, 573, 582];
  const rhythm = rhythmOf(seconds.map((second) => [second * 1_000] as const));
  expect(rhythm.silentAfterMs).toBeGreaterThan(600_000);
});

/** A host whose reports arrive after these gaps, each so many times. */
function rhythmAfter(...runs: readonly (readonly [gapMs: number, times: number])[]): ReportRhythm {
  const rhythm = new ReportRhythm(0);
  for (const [gapMs, times] of runs) for (let i = 0; i < times; i++) rhythm.heard(rhythm.lastMs + gapMs);
  return rhythm;
}

it("two outages with regular reports between them are no new rhythm", () => {
  const rhythm = rhythmAfter([60_000, 30], [5_000_000, 1], [60_000, 60], [1_800_000, 1], [60_000, 1]);
  expect(rhythm.silentAfterMs).toBeLessThan(180_000);
});

it.each([1, 5, 12])(
  "repeated outages with %i regular gaps between them leave an established interval",
  (gaps) => {
    const outage = [
      [300_000, 1],
      [5_000, gaps],
    ] as const;
    expect(rhythmAfter([5_000, 90], ...outage, ...outage).silentAfterMs).toBeLessThan(15_000);
    expect(rhythmAfter([5_000, 90], ...outage, ...outage, ...outage).silentAfterMs).toBeLessThan(15_000);
    // A sender that has never reported for longer sends in bursts.
    expect(rhythmAfter([5_000, 12], ...outage, ...outage).silentAfterMs).toBeGreaterThan(300_000);
  },
);

it("an interval that was learned from outages is soon replaced", () => {
  expect(rhythmAfter([60_000, 30], [1_800_000, 2], [60_000, 30]).silentAfterMs).toBeLessThan(180_000);
});

it("a lost report does not lengthen the interval", () => {
  expect(rhythmAfter([60_000, 10], [120_000, 1]).intervalMs).toBeCloseTo(60_000);
});

it("regular reports within bursts are no rhythm", () => {
  const bursts = Array.from({ length: 10 }, () => [[58_000, 1] as const, [200, 10] as const]).flat();
  expect(rhythmAfter(...bursts).silentAfterMs).toBeGreaterThan(116_000);
});
