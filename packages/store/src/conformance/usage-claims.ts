import { expect, it } from "vitest";
import { LabelTally } from "../catalogue/label-tally.ts";
import { blockMs } from "../fragment/block.ts";
import { ruleHostId } from "../internal-hosts.ts";
import { usageOfSamples } from "../read/usage.ts";
import { noInstance, seriesKey } from "../sample/sample.ts";
import { collect, gauge, report, type Subject, t0 } from "./subject.ts";

const minuteMs = 60_000;

/** Tests of label counts and series usage. */
export function usageClaims(subject: Subject): void {
  it("counts labels as a list of the series does, except for hosts that may repeat the labels of others", async () => {
    const ofRules = ruleHostId("rules", "y");
    await subject.write(
      report("a", t0, gauge("x", 1, { k: "1" }), gauge("x", 1, { k: "2", instance: "pod" })),
      report("b", t0, gauge("x", 1, { k: "1" }), gauge("y", 1, { instance: noInstance })),
      report("c", t0, gauge("x", 1, { k: "2", instance: "pod" })),
      report("d", t0, gauge("x", 1), gauge("x", 1, { instance: "d" })),
      report("e", t0, gauge("x", 1), gauge("y", 1, { instance: "e" }), gauge("x", 1, { instance: "f" })),
      report(ofRules, t0, gauge("y", 1, { instance: "a" })),
    );
    const { store } = subject;
    const counts = await store.labelCounts?.();
    if (counts === undefined) return;
    expect(counts.otherHostIds).toEqual([expect.stringMatching(/^[ac]$/), "d", ofRules]);
    const listed = new LabelTally();
    for await (const { hostId, series } of store.series({}))
      for (const one of counts.otherHostIds.includes(hostId) ? [] : series) listed.addSeries(hostId, one);
    expect(counts.tally).toEqual(listed);
  });

  it("gives the rate, size and growth of each series, before and after packing", async () => {
    const { store } = subject;
    const atMs = t0 + 72 * blockMs + 12 * blockMs;
    const scrapes = (agoMs: number, ...names: string[]) =>
      Array.from({ length: 40 }, (_, i) =>
        report(
          "h",
          atMs - agoMs - (i * minuteMs) / 2,
          ...names.filter((name) => name !== "slow" || i % 2 === 0).map((name) => gauge(name, i, { a: "b" })),
        ),
      );
    await subject.write(
      ...scrapes(80 * blockMs, "ancient"),
      ...scrapes(30 * blockMs, "ended", "steady"),
      ...scrapes(0, "new", "slow", "steady"),
      report("other", atMs, gauge("steady", 1)),
    );
    const matchers = [{ label: "a", type: "=", value: "b" }] as const;
    const figures = async () => {
      const hosts = await collect(
        store.usage?.({ atMs, matchers }) ?? usageOfSamples(store, { atMs, matchers }),
      );
      expect(hosts).toMatchObject([{ hostId: "h", missing: [] }]);
      const [{ series, recentMs }] = hosts as [(typeof hosts)[number]];
      const bytesOf = (name: string): number => series.find((row) => row.series.name === name)!.bytes;
      expect(bytesOf("steady")).toBeGreaterThan(bytesOf("new"));
      expect(bytesOf("ancient")).toBeGreaterThan(0);
      return Object.fromEntries(
        series.map(({ series: one, recentSamples, hasToday, hasYesterday }) => [
          seriesKey(one),
          { perMinute: Math.round((recentSamples * minuteMs) / recentMs), hasToday, hasYesterday },
        ]),
      );
    };
    const expected = {
      'ancient{a="b"}': { perMinute: 0, hasToday: false, hasYesterday: false },
      'ended{a="b"}': { perMinute: 0, hasToday: false, hasYesterday: true },
      'new{a="b"}': { perMinute: 2, hasToday: true, hasYesterday: false },
      'slow{a="b"}': { perMinute: 1, hasToday: true, hasYesterday: false },
      'steady{a="b"}': { perMinute: 2, hasToday: true, hasYesterday: true },
    };
    expect(await figures()).toEqual(expected);
    await store.pack(atMs + 2 * blockMs);
    expect(await figures()).toEqual(expected);
  });
}
