import { expect, it } from "vitest";
import { blockMs } from "../fragment/block.ts";
import { ruleHostId } from "../internal-hosts.ts";
import { type Matcher, textOf } from "../matcher/matcher.ts";
import type { SeriesSelector } from "../store.ts";
import { collect, everything, gauge, report, type Subject, t0 } from "./subject.ts";

const matcherSets: readonly (readonly Matcher[])[] = [
  [],
  [{ label: "__name__", type: "=", value: "x" }],
  [{ label: "pod", type: "!=", value: "" }],
  [{ label: "pod", type: "=", value: "" }],
  [{ label: "pod", type: "=~", value: "|p1|late" }],
  [{ label: "job", type: "!~", value: "a.*" }],
  [{ label: "instance", type: "=", value: "a:1" }],
  [{ label: "__host__", type: "=", value: "b" }],
  [{ label: "absent", type: "=", value: "1" }],
];

const scopes: readonly SeriesSelector[] = [
  {},
  { range: everything },
  { range: everything, hostIds: ["a", "unknown"] },
  { range: { startMs: t0, endMs: t0 }, checksRange: true },
  { range: { startMs: t0 + blockMs, endMs: t0 + 2 * blockMs }, checksRange: true },
  { range: { startMs: t0 + 29 * blockMs, endMs: t0 + 31 * blockMs }, checksRange: true },
];

/** Tests of the optional index of label values. */
export function labelValueClaims(subject: Subject): void {
  async function compareWithSeries(): Promise<void> {
    const { store } = subject;
    for (const selector of scopes.flatMap((scope) =>
      matcherSets.map((matchers) => ({ ...scope, matchers })),
    )) {
      const listed = (await collect(store.series(selector))).flatMap(({ series }) => series);
      for (const label of ["__name__", "instance", "job", "pod", "absent"]) {
        const values = await store.labelValues!(label, selector);
        if (values === undefined) continue;
        const expected = new Set(listed.map((series) => textOf(series, label)));
        expected.delete("");
        expect(values.toSorted(), `${label} of ${JSON.stringify(selector)}`).toEqual([...expected].sort());
      }
    }
  }

  it("gives the label values of exactly the series that it lists, also after packing, deleting and trimming", async () => {
    const { store } = subject;
    if (store.labelValues === undefined) return;
    const target = { instance: "a:1", job: "api" };
    await subject.write(
      report("a", t0, gauge("x", 1, { ...target, pod: "p1" }), gauge("y", 1, { ...target, pod: "p2" })),
      report("b", t0, gauge("x", 1, { job: "db", pod: "p3" }), gauge("z", 1)),
      report(ruleHostId("rules", "r"), t0, gauge("r", 1, { instance: "b", pod: "p1" })),
    );
    await compareWithSeries();
    await store.pack(t0 + 3 * blockMs);
    await subject.write(report("a", t0 + 30 * blockMs, gauge("x", 1, { ...target, pod: "late" })));
    await compareWithSeries();
    await store.deleteSamples?.({
      selectors: [[{ label: "pod", type: "=", value: "p2" }]],
      range: everything,
    });
    await compareWithSeries();
    await store.trim(t0 + 28 * blockMs);
    await compareWithSeries();
  });
}
