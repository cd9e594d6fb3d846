import { Labels, queryInstant, queryRange, type SeriesSamples } from "@mon/promql";
import { hostLabels } from "@mon/promql/internal";
import { type QueryView, StoreSource } from "@mon/query";
import { fragmentFromSamples, type HostRuns, Kind, MemoryStore } from "@mon/store";
import { hourlyRuleHostId, joinPlainTargets, noInstance, ruleHostPrefix } from "@mon/store/internal";
import fc from "fast-check";
import { assert, beforeAll, describe, expect, it, vi } from "vitest";
import { HostSeriesSource } from "../src/series/host-series-source.ts";
import { SeriesMerger } from "../src/series/series-merger.ts";

const hourMs = Date.UTC(2026, 0, 5, 7);
const store = new MemoryStore();
const source = () => new HostSeriesSource(new StoreSource(store).view(), async () => {}, new Set());
const stale = { value: Number.NaN, nan: { high: 0x7ff0_0000, low: 2 } };

async function write(part: number, instance: string, minute: number, value: object) {
  const atMs = hourMs + minute * 60_000;
  const hostId = hourlyRuleHostId(`${ruleHostPrefix}0000-00-00T01-${part}`, atMs);
  const labels = [{ name: "instance", value: instance }];
  const sample = { name: "mon_host_up", labels, kind: Kind.gauge, flags: 0, value: 0, ...value };
  await store.write([fragmentFromSamples(hostId, atMs, [sample])]);
}

async function valuesAt(query: string, minute: number) {
  const result = await queryInstant(source(), query, hourMs + minute * 60_000);
  assert(result.type === "vector");
  return result.samples.map(({ labels, value }) => [labels.get("instance"), value]).sort();
}

beforeAll(async () => {
  await store.open();
  for (const minute of [-2, -1, 0, 1]) await write(0, "stays", minute, { value: minute });
  await write(1, "ends", -1, { value: 1 });
  await write(1, "ends", 0, stale);
});

it("gives the newest value of a series that goes on in another hour, once", async () => {
  expect(await valuesAt("mon_host_up", 1)).toEqual([["stays", 1]]);
  expect(await valuesAt("mon_host_up", 0)).toEqual([["stays", 0]]);
  expect(await valuesAt("mon_host_up", -1)).toEqual([
    ["ends", 1],
    ["stays", -1],
  ]);
});

it("reads samples instead of last values for an instant that is over an hour old", async () => {
  using latest = vi.spyOn(store, "latest");
  const readsLatest = async (ageMs: number) => {
    latest.mockClear();
    const view = new StoreSource(store).view();
    const own = new HostSeriesSource(
      view,
      async () => {},
      new Set(),
      undefined,
      () => hourMs + ageMs,
    );
    expect(await queryInstant(own, "mon_host_up", hourMs)).toMatchObject({ samples: [{ value: 0 }] });
    return latest.mock.calls.length > 0;
  };
  expect([await readsLatest(3_000_000), await readsLatest(4_000_000)]).toEqual([true, false]);
});

it("asks the store whether last values are costly at the query's time, and not at the present", async () => {
  using latest = vi.spyOn(store, "latest");
  using _ = vi.spyOn(store, "isLatestCostly").mockImplementation((atMs) => atMs === hourMs);
  expect(await queryInstant(source(), "mon_host_up", hourMs)).toMatchObject({ samples: [{ value: 0 }] });
  expect(latest).not.toHaveBeenCalled();
  await queryInstant(source(), "mon_host_up", hourMs + 1);
  expect(latest).toHaveBeenCalled();
});

it("gives windows and ranges the samples of both hours", async () => {
  expect(await valuesAt("count_over_time(mon_host_up[10m])", 1)).toEqual([
    ["ends", 1],
    ["stays", 4],
  ]);
  const range = { startMs: hourMs - 60_000, endMs: hourMs + 60_000, stepMs: 60_000 };
  const { series } = await queryRange(source(), "count(mon_host_up)", range);
  expect([...series[0]!.values]).toEqual([2, 1, 1]);
});

describe("held samples", () => {
  const numbers = new Float64Array(1_000_000);
  const piece = { labels: Labels.from([["__name__", "ALERTS"]]), timestampsMs: numbers, values: numbers };
  const batch = { position: undefined, series: Array.from({ length: 51 }, () => piece) };
  const split = { instances: new Set([""]) };

  it("are limited only by the query's memory", () => {
    let held = 0;
    const merger = new SeriesMerger(split, {
      hold(bytes) {
        if (held + bytes > 1e9) throw new Error("out of memory");
        held += bytes;
      },
      release(bytes) {
        held -= bytes;
      },
    });
    expect([[...merger.add(batch)], held]).toEqual([[[]], expect.closeTo(816e6, -5)]);
    expect(() => [...merger.add(batch)]).toThrow("out of memory");
    merger.close();
    expect(held).toBe(0);
  });

  it("are limited in number for a reader without a memory account", () => {
    expect(() => [...new SeriesMerger(split).add(batch)]).toThrow("more than 50000000 samples of ALERTS");
  });
});

describe("series with equal labels", () => {
  const everything = { matchers: [], afterMs: 0, untilMs: 1_000, lastOnly: false };
  const sourceOf = (view: QueryView): HostSeriesSource =>
    new HostSeriesSource(view, async () => {}, new Set());
  const labelsOf = (instance: string) => (instance === "" ? [] : [{ name: "instance", value: instance }]);

  interface Stored {
    readonly hostId: string;
    /** Empty for a series without the label. */
    readonly instance: string;
    readonly atMs: number;
    readonly value: number;
  }

  async function viewOf(samples: readonly Stored[]): Promise<QueryView> {
    const own = new MemoryStore();
    await own.open();
    await own.write(
      samples.map(({ hostId, instance, atMs, value }) =>
        fragmentFromSamples(hostId, atMs, [{ name: "m", labels: labelsOf(instance), value }]),
      ),
    );
    return new StoreSource(own).view();
  }

  const numbers = new Float64Array(1_000_001);

  /** A view whose first series has too many samples for the selection to be read ahead. */
  function large(view: QueryView): QueryView {
    const runs = [
      { series: { name: "filler", labels: [], kind: Kind.gauge }, timestampsMs: numbers, values: numbers },
    ];
    return {
      ...view,
      async *select(selector) {
        yield { hostId: "0", runs, missing: [] };
        yield* view.select(selector);
      },
    };
  }

  /** A view that names its targets in advance, and spoils the samples that are released. */
  function lending(view: QueryView, events: string[] = []): QueryView {
    return {
      ...view,
      async *select(selector) {
        const hosts: HostRuns[] = [];
        for await (const host of view.select(selector))
          hosts.push({ ...host, runs: host.runs.map((run) => ({ ...run, values: run.values.slice() })) });
        const targets = hosts.flatMap(({ hostId, runs }) =>
          runs.map(({ series }) => ({ hostId, labels: series.labels })),
        );
        for (const [i, host] of hosts.entries()) {
          const release = (): void => {
            events.push(`release ${host.hostId}`);
            for (const { runs } of hosts.slice(0, i + 1)) for (const { values } of runs) values.fill(-7);
          };
          events.push(`read ${host.hostId}`);
          yield { ...host, targets: i === 0 ? targets : undefined, release };
        }
      },
    };
  }

  /** A view that joins its plain targets, as a store does if it has very many. */
  function joining(view: QueryView): QueryView {
    return {
      ...view,
      async *select(selector) {
        for await (const host of view.select(selector))
          yield { ...host, targets: host.targets && joinPlainTargets(host.targets) };
      },
      async targets(selector) {
        const targets = [];
        for await (const { hostId, series } of view.series(selector))
          for (const { labels } of series) targets.push({ hostId, labels });
        return selector.joinsPlainTargets ? joinPlainTargets(targets) : targets;
      },
    };
  }

  async function withoutFiller(batches: AsyncIterable<readonly SeriesSamples[]>): Promise<SeriesSamples[]> {
    const all: SeriesSamples[] = [];
    for await (const batch of batches)
      for (const one of batch)
        if (one.labels.get("__name__") === "m") all.push({ ...one, values: one.values.slice() });
    return all;
  }

  it("are found from a store's targets in a large selection, which lists only the hosts that share an instance", async () => {
    const samples = ["a", "b", "c"].map((hostId, i) => ({
      hostId,
      instance: i < 2 ? "pod" : "",
      atMs: 1 + i,
      value: i,
    }));
    const view = large(await viewOf(samples));
    const series = vi.fn(view.series);
    const targets = async () =>
      samples.map(({ hostId, instance }) => ({ hostId, labels: labelsOf(instance) }));
    const found = await withoutFiller(sourceOf({ ...view, series, targets }).select(everything));
    expect(found.map(({ labels, values }) => [labels.get("instance"), ...values]).sort()).toEqual([
      ["c", 2],
      ["pod", 0, 1],
    ]);
    expect(series.mock.calls.map(([{ hostIds }]) => hostIds)).toEqual([["a", "b"]]);
  });

  it("come once, with the greatest value of each timestamp, however they are read", async () => {
    const sample = fc.record({
      hostId: fc.constantFrom("a", "b", "c"),
      instance: fc.constantFrom("", "a", "b", "pod:80", noInstance),
      atMs: fc.integer({ min: 1, max: 6 }),
      value: fc.integer({ min: -3, max: 3 }),
    });
    const reading = fc.record({
      isLarge: fc.boolean(),
      isLent: fc.boolean(),
      isJoined: fc.boolean(),
      hasOneForm: fc.boolean(),
      lastOnly: fc.boolean(),
      isMatched: fc.boolean(),
      untilMs: fc.integer({ min: 3, max: 6 }),
    });
    const property = fc.asyncProperty(
      fc.array(sample, { maxLength: 30, size: "max" }),
      reading,
      async (drawn, how) => {
        const { isLarge, isLent, isJoined, hasOneForm, lastOnly, isMatched, untilMs } = how;
        const samples = drawn.filter(({ instance }) => !hasOneForm || instance !== "");
        const expected = new Map<string, Map<number, number>>();
        for (const { hostId, instance, atMs, value } of samples.toSorted(
          (a, b) => a.atMs - b.atMs || a.value - b.value,
        )) {
          const { key } = hostLabels(hostId, { name: "m", labels: labelsOf(instance) });
          if (atMs <= untilMs) expected.set(key, (expected.get(key) ?? new Map()).set(atMs, value));
        }
        const view = await viewOf(samples);
        const matchers = isMatched ? [{ label: "instance", type: "=~", value: ".*" } as const] : [];
        const request = { ...everything, matchers, untilMs, lastOnly };
        const sized = isLarge ? large(view) : view;
        const lent = isLent ? lending(sized) : sized;
        const source = sourceOf(isJoined ? joining(lent) : lent);
        const found = await withoutFiller(isLent ? source.lend(request) : source.select(request));
        const shown = (points: readonly unknown[]): string => `${points.slice(lastOnly ? -1 : 0)}`;
        expect(
          found
            .map(
              ({ labels, timestampsMs, values }) =>
                labels.key + shown([...values].map((value, i) => [timestampsMs[i], value])),
            )
            .sort(),
        ).toEqual([...expected].map(([key, points]) => key + shown([...points])).sort());
      },
    );
    await fc.assert(property, { seed: Number(process.env.SEED ?? 20261226), numRuns: 200 });
  });

  it("cost a small selection no look at the index", async () => {
    const view = await viewOf(["a", "b"].map((hostId) => ({ hostId, instance: "pod", atMs: 1, value: 1 })));
    const withoutIndex: QueryView = {
      ...view,
      select: (selector) => view.select(selector),
      series: () => assert.fail(),
    };
    expect(await withoutFiller(sourceOf(withoutIndex).select(everything))).toHaveLength(1);
  });

  it.each([
    ["lend", "read a, use 1000, use 500, release a, read b, use 1000, use 500, release b"],
    ["select", "read a, use 1000, use 500, read b, use 1000, use 500"],
  ] as const)("are ruled out by the targets, so that %s streams the hosts", async (method, order) => {
    const ones = new Float64Array(10).fill(1);
    const runs = Array.from({ length: 1_500 }, (_, i) => ({
      series: { name: `m${i}`, labels: [], kind: Kind.gauge },
      timestampsMs: ones,
      values: ones,
    }));
    const view: QueryView = {
      ...(await viewOf([])),
      async *select() {
        for (const hostId of ["a", "b"]) yield { hostId, runs, missing: [] };
      },
    };
    const events: string[] = [];
    for await (const batch of sourceOf(lending(view, events))[method](everything)) {
      events.push(`use ${batch.length}`);
    }
    expect(events.join(", ")).toBe(order);
  });

  it.each([
    ["=", "pod:80", ["pod:80"], 1],
    ["=~", "pod:80|other:80", ["pod:80"], 1],
    ["=~", "pod:80|b", ["pod:80", "b"], 2],
    ["=~", "pod:80|b+", ["pod:80", "b"], 2],
    ["!=", "pod:80", ["b"], 3],
  ] as const)(
    "are searched by host id only if instance%s%s can be one",
    async (type, value, instances, searches) => {
      const view = await viewOf([
        { hostId: "a", instance: "pod:80", atMs: 1, value: 1 },
        { hostId: "b", instance: "", atMs: 1, value: 1 },
      ]);
      const select = vi.fn<NonNullable<QueryView["select"]>>((selector) => view.select(selector));
      const request = { ...everything, matchers: [{ label: "instance", type, value }] };
      const found = await withoutFiller(sourceOf({ ...view, select }).select(request));
      expect(found.map(({ labels }) => labels.get("instance"))).toEqual(instances);
      expect(select).toHaveBeenCalledTimes(searches);
    },
  );

  it("are held only until their last host has been read", () => {
    const numbers = Float64Array.of(1);
    const [pod, other] = ["pod", "other"].map((instance) => ({
      labels: Labels.from([["instance", instance]]),
      timestampsMs: numbers,
      values: numbers,
    }));
    const merger = new SeriesMerger({
      instances: new Set(["pod"]),
      ends: new Map([[pod!.labels.key, { selector: 0, hostId: "b" }]]),
    });
    const add = (hostId: string, series: SeriesSamples[]): string[] =>
      [...merger.add({ position: { selector: 0, hostId }, series })]
        .flat()
        .map(({ labels }) => labels.get("instance"));
    expect([add("a", [pod!, other!]), add("b", [pod!]), add("c", [])]).toEqual([["other"], [], ["pod"]]);
  });

  it("are read again when they overlap and the store has reduced them", async () => {
    const view = await viewOf(
      ["a", "b"].flatMap((hostId) => [1, 2, 3].map((atMs) => ({ hostId, instance: "pod", atMs, value: 1 }))),
    );
    const reducing: QueryView = {
      ...view,
      async *select(selector) {
        const ends = {
          timestampsMs: Float64Array.of(1, 3),
          values: Float64Array.of(1, 1),
          skipped: Float64Array.of(0, 1),
        };
        for await (const host of view.select(selector))
          yield selector.reduction ? { ...host, runs: host.runs.map((run) => ({ ...run, ...ends })) } : host;
      },
    };
    const result = await queryInstant(sourceOf(reducing), "count_over_time(m[1h])", 10);
    expect(result).toMatchObject({ samples: [{ value: 3 }] });
  });
});
