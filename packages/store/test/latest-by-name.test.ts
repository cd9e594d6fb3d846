import fc from "fast-check";
import { expect, it, vi } from "vitest";
import { Catalogue } from "../src/catalogue/catalogue.ts";
import type { HostState } from "../src/catalogue/host-state.ts";
import { isKeyBefore, unionByKey } from "../src/catalogue/key-order.ts";
import { SeriesFilter } from "../src/catalogue/series-filter.ts";
import { inTurns, StepBudget } from "../src/catalogue/turns.ts";
import { compileMatchers, fragmentFromSamples, seriesKey } from "../src/index.ts";

/** Creates a host whose metrics have these numbers of series, each written in descending order of pods. */
function hostWith(metrics: Record<string, number>): HostState {
  const catalogue = new Catalogue();
  for (const [name, count] of Object.entries(metrics)) {
    for (let pod = count; pod > 0; pod--) {
      const samples = [{ name, labels: { instance: "ksm", pod: `p${pod}` }, value: pod }];
      catalogue.admitBySeries(fragmentFromSamples("h", pod, samples), false);
    }
  }
  return catalogue.host("h")!;
}

it.each([100, 1_100])("examines only the %i series of the metric that is asked for", async (count) => {
  const host = hostWith({ before: 5_000, wanted: count, later: 5_000 });
  const filter = SeriesFilter.of(compileMatchers([{ label: "__name__", type: "=", value: "wanted" }]));
  const visits = vi.spyOn(host.dictionary!, "visitSlot");
  const sorts = [vi.spyOn(host.series, "numbers"), vi.spyOn(host.series, "numbersInTurns")];
  const { samples } = await inTurns(host.latestInTurns(new StepBudget(), filter), async () => {});
  expect(visits).toHaveBeenCalledTimes(count);
  for (const sort of sorts) expect(sort).not.toHaveBeenCalled();
  expect(samples).toEqual(host.latest().samples.filter(({ name }) => name === "wanted"));
});

it("omits the last values before a time, wherever the host keeps them", () => {
  const catalogue = new Catalogue();
  for (let ms = 0; ms < 12; ms++) {
    catalogue.admit(fragmentFromSamples("h", ms, [{ name: `listed_${ms}`, value: 1 }]));
    const scraped = [{ name: `scraped_${ms}`, labels: { instance: "x" }, value: 1 }];
    catalogue.admitBySeries(fragmentFromSamples("h", ms, scraped), false);
  }
  const host = catalogue.host("h")!;
  for (const sinceMs of [2, 11, 12]) {
    const expected = host.latest().samples.filter(({ timestampMs }) => timestampMs >= sinceMs);
    expect(host.latest(SeriesFilter.of(undefined, sinceMs)).samples).toEqual(expected);
  }
});

it("orders series as their keys do", () => {
  const unit = fc.constantFrom(...'ab !"#\\\n{}~é\uffff', "\ud83d", "\ude00");
  const text = fc.string({ unit, maxLength: 3 });
  const series = fc.record({
    name: fc.constantFrom("a", "a", "a", "a", "a_b", "a~", "a{"),
    labels: fc.array(fc.record({ name: fc.constantFrom("k", "k", "k", "k2"), value: text }), {
      maxLength: 2,
    }),
  });
  fc.assert(
    fc.property(series, series, (a, b) => isKeyBefore(a, b) === seriesKey(a) < seriesKey(b)),
    { seed: Number(process.env.SEED ?? 1), numRuns: 10_000 },
  );
});

it("merges sorted lists of series as a map of their keys does", () => {
  const listOf = (kind: 0 | 1) =>
    fc
      .uniqueArray(fc.tuple(fc.constantFrom("a", "a_b"), fc.constantFrom("", "1", "10", '"')), {
        selector: String,
      })
      .map((pairs) =>
        pairs
          .map(([name, value]) => ({ name, labels: value === "" ? [] : [{ name: "k", value }], kind }))
          .sort((a, b) => (seriesKey(a) < seriesKey(b) ? -1 : 1)),
      );
  fc.assert(
    fc.property(listOf(0), listOf(1), (a, b) => {
      const byKey = new Map([...a, ...b].map((series) => [seriesKey(series), series]));
      expect(unionByKey(a, b, (_, other) => other)).toEqual(
        [...byKey.keys()].sort().map((key) => byKey.get(key)),
      );
    }),
    { seed: Number(process.env.SEED ?? 1), numRuns: 300 },
  );
});
