import { beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { collect } from "../../../tools/harness/collect.ts";
import { Catalogue } from "../src/catalogue/catalogue.ts";
import { latestInTurns } from "../src/catalogue/latest-values.ts";
import { listMetrics, listMetricsInTurns } from "../src/catalogue/metric-list.ts";
import { selectSeries, selectSeriesInTurns } from "../src/catalogue/selection.ts";
import { SeriesTable } from "../src/catalogue/series-table.ts";
import { turnSteps } from "../src/catalogue/turns.ts";
import {
  fragmentFromSamples,
  type Matcher,
  type Sample,
  type SeriesSelector,
  seriesKey,
} from "../src/index.ts";

const hosts = 6;

/** Returns a catalogue in which all series are distinct, as with short-lived containers. */
function catalogueOfMany(seriesOfHost: number): Catalogue {
  const catalogue = new Catalogue();
  for (let host = 0; host < hosts; host++) {
    const samples = Array.from({ length: seriesOfHost }, (_, i): Sample => {
      const id = String((i * 7_919) % seriesOfHost).padStart(5, "0");
      const labels = [{ name: "container", value: `${host}-${id}` }];
      return { name: `m${i % 50}`, labels, kind: 1, value: i, flags: 0 };
    });
    catalogue.observe(fragmentFromSamples(`host-${host}`, 1_000 + host, samples));
  }
  return catalogue;
}

/** Counts accesses to series, and the maximum number between two pauses. */
class Watch {
  readonly #originals = new Map<string, unknown>();
  #since = 0;
  most = 0;
  breaths = 0;

  constructor() {
    for (const method of ["at", "has", "hostCount", "hasHost"] as const) {
      const original = SeriesTable.prototype[method] as (...parameters: number[]) => never;
      const watch = this;
      // A spy of Vitest would record each of the millions of calls.
      SeriesTable.prototype[method] = function (this: SeriesTable, ...parameters: number[]) {
        watch.#since++;
        watch.most = Math.max(watch.most, watch.#since);
        return original.apply(this, parameters);
      };
      this.#originals.set(method, original);
    }
    onTestFinished(() => this.stop());
  }

  stop(): void {
    Object.assign(SeriesTable.prototype, Object.fromEntries(this.#originals));
  }

  readonly breathe = async (): Promise<void> => {
    this.breaths++;
    this.#since = 0;
  };
}

/** The allowed accesses between two pauses. Examining a series takes several calls, and a turn may overrun a little. */
const looksMax = 2 * turnSteps;

const broad: readonly (readonly [string, SeriesSelector])[] = [
  ["no matcher", {}],
  ["a range", { range: { startMs: 0, endMs: 2_000 } }],
  ["a name that half have", matching({ label: "__name__", type: "=~", value: "m[0-4]." })],
  [
    "an expression on a label that tells all apart",
    matching({ label: "container", type: "=~", value: ".*[13579]" }),
  ],
  ["its negation", matching({ label: "container", type: "!~", value: ".*[13579]" })],
  ["a label that is there", matching({ label: "container", type: "!=", value: "" })],
  [
    "several",
    matching(
      { label: "container", type: "=~", value: "[0-3]-.*" },
      { label: "__name__", type: "!=", value: "m7" },
      { label: "container", type: "!~", value: ".*5" },
    ),
  ],
  ["few of many", matching({ label: "container", type: "=~", value: ".*-0001." })],
];

function matching(...matchers: Matcher[]): SeriesSelector {
  return { matchers };
}

describe("last values of a host that has many", () => {
  const expected = (catalogue: Catalogue) => [catalogue.host("host-1")!.latest()];

  it("are gathered in turns, and are the same as at once", async () => {
    const catalogue = catalogueOfMany(8_000);
    const watch = new Watch();
    const latest = await latestInTurns(catalogue.hostsOf(["host-1", "unknown"]), watch.breathe);
    watch.stop();
    expect(latest).toEqual(expected(catalogue));
    expect(watch.breaths).toBeGreaterThan(1);
    expect(watch.most).toBeLessThan(looksMax);
  });

  it.each([
    ["its values change", (catalogue: Catalogue, i: number) => report(catalogue, 2_000 + i, i)],
    ["numbers are assigned again", (catalogue: Catalogue) => void catalogue.trim(1_001)],
  ])("are right though %s meanwhile", async (_, change) => {
    const catalogue = catalogueOfMany(4_000);
    let breaths = 0;
    const latest = await latestInTurns(catalogue.hostsOf(["host-1"]), async () => {
      if (++breaths < 40) change(catalogue, breaths);
    });
    expect(breaths).toBeGreaterThan(1);
    expect(latest[0]!.samples).toHaveLength(expected(catalogue)[0]!.samples.length);
    const known = new Map(expected(catalogue)[0]!.samples.map((sample) => [seriesKey(sample), sample]));
    // A series may lack its newest value, but none has a value that was never written.
    for (const sample of latest[0]!.samples) {
      const { timestampMs, value } = known.get(seriesKey(sample))!;
      if (sample.timestampMs === 1_001) expect(value === sample.value || timestampMs > 1_001).toBe(true);
      else expect(sample.value).toBe(sample.timestampMs - 2_000);
    }
  });

  /** Reports a different subset of the host's series each time, so that older series lists are dropped. */
  function report(catalogue: Catalogue, timestampMs: number, value: number): void {
    const { samples } = catalogue.host("host-1")!.latest();
    const some = samples.filter((_, i) => i % 40 === value).map((sample) => ({ ...sample, value }));
    catalogue.observe(fragmentFromSamples("host-1", timestampMs, some));
  }
});

describe("a question that many series have to do with", () => {
  const seriesOfHost = 8_000;
  let catalogue: Catalogue;

  beforeAll(() => {
    catalogue = catalogueOfMany(seriesOfHost);
  });

  it.each(broad)("gives way while it looks at them, and answers the same: %s", async (_, selector) => {
    const watch = new Watch();
    const found = await collect(selectSeriesInTurns(catalogue, selector, watch.breathe));
    const breathsOfSeries = watch.breaths;
    const metrics = await listMetricsInTurns(catalogue, selector, watch.breathe);
    watch.stop();
    const expected = [...selectSeries(catalogue, selector)];
    expect(found.map(({ hostId, series }) => `${hostId} ${series.length}`)).toEqual(
      expected.map(({ hostId, series }) => `${hostId} ${series.length}`),
    );
    const all = expected.flatMap(({ series }) => series);
    expect(found.flatMap(({ series }) => series).filter((one, i) => one !== all[i])).toEqual([]);
    expect(metrics).toEqual(listMetrics(catalogue, selector));
    expect(watch.most).toBeLessThan(looksMax);
    expect(breathsOfSeries).toBeGreaterThan(1);
    expect(watch.breaths).toBeGreaterThan(breathsOfSeries);
  });

  it("gives way between hosts that an expression takes long for", async () => {
    const named = new Catalogue();
    const sample = { name: "up", labels: [], kind: 1, value: 1, flags: 0 } as const;
    for (let i = 100; i < 200; i++) {
      named.observe(fragmentFromSamples(`${"a".repeat(120)}${i}`, 1_000, [sample]));
    }
    const watch = new Watch();
    const selector = matching({ label: "__host__", type: "=~", value: "(a?){1000}.*[05]" });
    expect(await collect(selectSeriesInTurns(named, selector, watch.breathe))).toHaveLength(20);
    // A hundred hosts, of more than a hundred thousand steps each.
    expect(watch.breaths).toBeGreaterThan(30);
  });

  it.each(broad)(
    "has all that neither comes nor goes when numbers are assigned again meanwhile: %s",
    async (_, selector) => {
      for (const breathOfTrim of [1, 3, 6]) {
        const trimmed = catalogueOfMany(1_500);
        const { generation } = trimmed.table;
        let breaths = 0;
        const breathe = async (): Promise<void> => {
          // The trim leaves only two hosts, so series numbers are reassigned.
          if (++breaths === breathOfTrim) trimmed.trim(1_004);
        };
        const found = new Map(
          (await collect(selectSeriesInTurns(trimmed, selector, breathe))).map((one) => [
            one.hostId,
            one.series,
          ]),
        );
        expect([...found.keys()]).toEqual([...found.keys()].sort());
        if (breaths < breathOfTrim) continue;
        expect(trimmed.table.generation).toBe(generation + 1);
        for (const { hostId, series } of selectSeries(trimmed, selector)) {
          expect(found.get(hostId)?.filter((one, i) => one !== series[i])).toEqual([]);
          expect(found.get(hostId)).toHaveLength(series.length);
        }
      }
    },
  );
});
