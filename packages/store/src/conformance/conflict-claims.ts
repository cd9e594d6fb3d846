import { expect, it } from "vitest";
import { blockMs, blockStart } from "../fragment/block.ts";
import type { Fragment } from "../fragment/fragment.ts";
import { checksumPart, partLabel } from "../sample/histogram-part.ts";
import { type Sample, seriesKey } from "../sample/sample.ts";
import type { ValueConflict } from "../store.ts";
import {
  createRandom,
  everything,
  gauge,
  type Points,
  readPoints,
  report,
  type Subject,
  sampleOfBits,
  t0,
} from "./subject.ts";

const startMs = blockStart("h", t0);

/** Tests `Fragment.conflictCheck`. */
export function conflictClaims(subject: Subject): void {
  const points = (): Promise<Points> => readPoints(subject.store, { hostId: "h", ...everything });
  const write = async (
    conflictCheck: Fragment["conflictCheck"],
    ...fragments: Fragment[]
  ): Promise<(readonly ValueConflict[])[]> => {
    const fates = await subject.store.write(fragments.map((fragment) => ({ ...fragment, conflictCheck })));
    return fates.map((fate) =>
      fate.status === "stored" ? (fate.conflicts ?? []) : expect.fail(fate.reason),
    );
  };

  it.each([
    ["always", {}],
    ["always", { instance: "h:9100" }],
    ["bounded", {}],
    ["bounded", { instance: "h:9100" }],
  ] as const)(
    "keeps the first value of each timestamp with the check %s, for labels %j",
    async (check, labels) => {
      const random = createRandom(subject.seed);
      const upTo = (count: number): number => Math.floor(random() * count);
      const kept = new Map<string, number>();
      for (let round = 0; round < 12; round++) {
        const timestampMs = startMs + upTo(2 + round) * 60_000;
        const sent = [0, 1].map(() =>
          ["a", "b", "c"]
            .filter((name) => name === "a" || random() < 0.6)
            .map((name) => gauge(name, upTo(3), labels)),
        );
        const found = await write(check, ...sent.map((samples) => report("h", timestampMs, ...samples)));
        const stored = await points();
        // The store may put either fragment first, but its results must agree with what it returns.
        for (const [at, samples] of sent.entries())
          for (const [index, sample] of samples.entries()) {
            const [, value] = stored[seriesKey(sample)]!.find(([atMs]) => atMs === timestampMs)!;
            expect(found[at]!.some((conflict) => conflict.index === index)).toBe(value !== sample.value);
            const key = `${sample.name} ${timestampMs}`;
            expect(value).toBe(kept.get(key) ?? value);
            kept.set(key, value);
          }
        if (round === 5) await subject.store.pack(startMs + 2 * blockMs);
        if (round === 8 && subject.canReopen) await subject.reopen();
      }
    },
  );

  it("refuses a greater and a smaller value, stores the other samples, and accepts a repeat", async () => {
    const first = report("h", startMs, gauge("a", 5), gauge("b", 5));
    expect(await write("bounded", first, first)).toEqual([[], []]);
    expect(
      await write("bounded", report("h", startMs, gauge("a", 4), gauge("b", 6, {}, 1), gauge("c", 7))),
    ).toEqual([
      [
        { index: 0, row: 0, value: 4, storedValue: 5 },
        { index: 1, row: 0, value: 6, storedValue: 5 },
      ],
    ]);
    expect(await points()).toEqual({ a: [[startMs, 5, 0]], b: [[startMs, 5, 0]], c: [[startMs, 7, 0]] });
  });

  it("compares a series without `instance` with the one that names its host", async () => {
    await subject.write(report("h", startMs, gauge("a", 1)));
    expect(await write("bounded", report("h", startMs, gauge("a", 2, { instance: "h" })))).toMatchObject([
      [{ storedValue: 1 }],
    ]);
  });

  it("lets a value replace a stale marker, and accepts a marker for a timestamp that has a value", async () => {
    const stale = (name: string): Sample => sampleOfBits(name, 0x7ff0000000000002n);
    await subject.write(report("h", startMs, stale("a"), gauge("b", 1)));
    expect(await write("always", report("h", startMs, gauge("a", 1), stale("b")))).toEqual([[]]);
    expect(await points()).toEqual({ a: [[startMs, 1, 0]], b: [[startMs, 1, 0]] });
  });

  it("keeps out all parts of a different histogram (P13)", async () => {
    const part = (name: string, value: number): Sample => gauge("wait", value, { [partLabel]: name });
    await subject.write(report("h", startMs, part(checksumPart, 1), part("p1", 3)));
    const [conflicts] = await write(
      "bounded",
      report("h", startMs, part(checksumPart, 2), part("p1", 3), part("p2", 4)),
    );
    expect(conflicts).toMatchObject([1, 3, 0].map((storedValue) => ({ storedValue, isHistogramPart: true })));
    expect(Object.values(await points()).map((rows) => rows[0]![1])).toEqual([1, 3, 0]);
  });

  it("compares each row of columns", async ({ skip }) => {
    skip(subject.store.writesColumns !== true, "the store is given a fragment for each row");
    await subject.write(report("h", startMs + 1, gauge("b", 1)), report("h", startMs + 9, gauge("b", 1)));
    const columns = {
      timestampsMs: Float64Array.of(startMs, startMs + 1),
      values: Float64Array.of(2, 3, 4, 5),
    };
    expect(await write("always", { ...report("h", startMs, gauge("a", 2), gauge("b", 4)), columns })).toEqual(
      [[{ index: 1, row: 1, value: 5, storedValue: 1 }]],
    );
    const { a, b } = await points();
    expect([a!, b!].map((rows) => rows.map(([, value]) => value))).toEqual([
      [2, 3],
      [4, 1, 1],
    ]);
  });
}
