import { expect, it } from "vitest";
import { blockMs } from "../fragment/block.ts";
import { selectSamples } from "../read/select-by-host.ts";
import { isInSubset } from "../read/series-subset.ts";
import { seriesKey } from "../sample/sample.ts";
import type { MetricStore, SampleSelector } from "../store.ts";
import { everything, gauge, readPoints, report, type Subject, t0 } from "./subject.ts";

const hostId = "h";
const names = Array.from({ length: 40 }, (_, i) => `m${i}`);

/** Tests the options of `select` against `read`. */
export function selectClaims(subject: Subject): void {
  /** Writes three months, with a late report that differs from a packed one only in its flags. */
  async function write(): Promise<void> {
    const reportAt = (day: number, flags: number) =>
      report(
        hostId,
        t0 + 24 * day * blockMs,
        ...names.map((name, i) => ({ ...gauge(name, day + i), flags: flags * (i % 2) })),
      );
    await subject.write(reportAt(0, 0), reportAt(1, 1), reportAt(45, 0), reportAt(90, 0));
    await subject.store.pack(t0 + 24 * 91 * blockMs);
    await subject.write(reportAt(45, 1), reportAt(92, 1));
  }

  it("selects the samples and flags that it reads, however a host may be split", async () => {
    await write();
    const expected = await readPoints(subject.store, { hostId, ...everything });
    for (const options of [{}, { splitsHosts: true }, { splitsHosts: true, openSeriesMax: 15 }])
      expect(await selectedPoints(subject.store, options), JSON.stringify(options)).toEqual(expected);
  });

  it("selects at least the series of a subset", async () => {
    await write();
    const subset = { shares: new Map([[hostId, 0.7]]), shard: { index: 1, count: 2 } };
    const all = await readPoints(subject.store, { hostId, ...everything });
    const wanted = Object.entries(all).filter(([name]) => isInSubset(subset, hostId, gauge(name, 0)));
    expect(wanted.length).toBeGreaterThan(0);
    expect(await selectedPoints(subject.store, { subset })).toMatchObject(Object.fromEntries(wanted));
  });
}

/** Selects all samples with their flags, releases each result, and checks that series continue only as the selector allows. */
async function selectedPoints(
  store: MetricStore,
  options: Omit<SampleSelector, "range">,
): Promise<Record<string, number[][]>> {
  const points: Record<string, number[][]> = {};
  const open = new Set<string>();
  for await (const result of selectSamples(store, { ...options, range: everything, withFlags: true })) {
    for (const { series, timestampsMs, values, flags } of result.runs) {
      const key = seriesKey(series);
      expect(key in points).toBe(open.has(key));
      open.add(key);
      const own = Array.from(timestampsMs, (timestampMs, i) => [timestampMs, values[i]!, flags?.[i] ?? 0]);
      points[key] = [...(points[key] ?? []), ...own];
    }
    if (!result.continues) open.clear();
    expect(open.size).toBeLessThanOrEqual(options.openSeriesMax ?? 0);
    result.release?.();
  }
  expect(open.size).toBe(0);
  return points;
}
