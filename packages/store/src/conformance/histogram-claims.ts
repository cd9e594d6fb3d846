import { expect, it } from "vitest";
import { blockMs } from "../fragment/block.ts";
import { selectSamples } from "../read/select-by-host.ts";
import { partLabel, wholeSeriesKey } from "../sample/histogram-part.ts";
import type { Sample } from "../sample/sample.ts";
import { everything, gauge, report, type Subject, t0 } from "./subject.ts";

function partsOf(path: string, names: Iterable<string>, value = 1): Sample[] {
  return Array.from(names, (name) => gauge("latency", value, { [partLabel]: name, path }));
}

/** Tests what a store has to know about the parts of native histograms. */
export function histogramClaims(subject: Subject): void {
  it("admits all parts of a histogram at the series limit, or none (P13)", async () => {
    const store = await subject.open({ maxSeriesPerHost: 5 });
    const first = report("h", t0, ...partsOf("/1", "abc"), ...partsOf("/2", "abc"), gauge("up", 1));
    expect(await store.write([first])).toMatchObject([{ status: "stored", refusedSamples: [1, 3, 5] }]);
    const grown = report("h", t0 + 1, ...partsOf("/1", "abcde"), gauge("up", 1));
    expect(await store.write([grown])).toMatchObject([{ status: "stored", refusedSamples: [0, 1, 2, 3, 4] }]);
    const [fitting] = await store.write([report("h", t0 + 2, ...partsOf("/1", "abcd"))]);
    expect(fitting).not.toHaveProperty("refusedSamples");
  });

  it("selects the parts of a histogram, and the floats with its labels, in one result (R37)", async () => {
    const paths = Array.from({ length: 300 }, (_, i) => `/${i}`);
    await subject.write(
      report(
        "h",
        t0,
        ...paths.flatMap((path) => [...partsOf(path, "abcdefghij"), gauge("latency", 1, { path })]),
      ),
    );
    const sizes: number[] = [];
    for await (const { runs } of selectSamples(subject.store, { range: everything, splitsHosts: true }))
      for (const { length } of Map.groupBy(runs, ({ series }) => wholeSeriesKey(series)).values())
        sizes.push(length);
    expect(sizes).toEqual(paths.map(() => 11));
  });

  it("does not reduce the parts of a histogram (R37)", async () => {
    const values = Array.from({ length: 600 }, (_, i) => i);
    await subject.write(...values.map((i) => report("h", t0 + 60_000 * i, ...partsOf("/", "a", i))));
    const range = { startMs: t0, endMs: t0 + 48 * blockMs };
    await subject.store.pack(range.endMs);
    const reduction = { keep: "max", endMs: range.endMs, stepMs: 0, rangeMs: 48 * blockMs + 1 } as const;
    const read: number[] = [];
    for await (const { runs } of selectSamples(subject.store, { range, reduction }))
      for (const run of runs) read.push(...run.values);
    expect(read).toEqual(values);
  });
}
