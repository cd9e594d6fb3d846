import { aggregations } from "@mon/promql/internal";
import { fragmentFromSamples, MemoryStore } from "@mon/store";
import { type Querier, selectByHost } from "@mon/store/internal";
import { expect, it } from "vitest";
import { answerOf } from "./answer.ts";
import { SlicedSource } from "./sliced-source.ts";

class SelectingStore extends MemoryStore {
  readonly selected: unknown[] = [];
  override readonly select: Querier["select"] = (wanted) => {
    this.selected.push(wanted);
    return selectByHost(this, { ...wanted, openSeriesMax: undefined });
  };
}

/** Hosts with two series, but for `c`, which has four. */
async function storeOfHosts<Store extends MemoryStore>(store: Store): Promise<Store> {
  await store.open();
  for (const [hostId, names] of Object.entries({ a: "xy", b: "xy", c: "wxyz", d: "xy" })) {
    const samplesAt = (i: number) =>
      [...names].map((name, place) => ({ name, value: (i * (place + 3)) % 17 }));
    await store.write(
      Array.from({ length: 40 }, (_, i) => fragmentFromSamples(hostId, 15_000 * i, samplesAt(i))),
    );
  }
  return store;
}

const request = { startMs: 120_000, endMs: 600_000, stepMs: 120_000 };

it.each([undefined, ...aggregations])(
  "selects all hosts at once, with the same answer: %s",
  async (aggregation) => {
    const store = await storeOfHosts(new SelectingStore());
    const wanted = { ...request, ...(aggregation && { aggregation }) };
    const { points, summary } = await answerOf(await storeOfHosts(new MemoryStore()), wanted, {
      seriesPerPass: 3,
    });
    expect(await answerOf(store, wanted, { seriesPerPass: 3 })).toMatchObject({
      points,
      summary,
    });
    expect(store.selected).toHaveLength(1);
  },
);

it.each([
  ["samples as stored", { stepMs: 0 }, { withFlags: true }],
  ["what replicas may answer", { ageMsMax: 1_000 }, { ageMsMax: 1_000 }],
  [
    "a range that is too long to hold",
    { endMs: 1e10, stepMs: 1e7 },
    { splitsHosts: true, openSeriesMax: 100_000 },
  ],
])("selects %s", async (_, other, selector) => {
  const store = await storeOfHosts(new SelectingStore());
  const { summary } = await answerOf(store, { ...request, ...other });
  expect([summary.series, store.selected]).toMatchObject([10, [selector]]);
});

it("evaluates a run of more samples than it adds at once", async () => {
  const timestampsMs = Array.from({ length: 150_000 }, (_, i) => i + 1);
  const flags = timestampsMs.map((ms) => Number(ms % 50_000 === 0));
  const series = { name: "m", labels: [], kind: 1 } as const;
  const source = new SlicedSource([
    { hostId: "a", series, timestampsMs, values: Float64Array.from(flags), flags },
  ]);
  const range = { startMs: 1, endMs: 150_000 };
  const { batches } = await answerOf(source, { ...range, stepMs: 0 });
  const flagged = batches
    .flat()
    .flatMap((slice) => [...slice.timestampsMs.filter((_, i) => slice.flags?.[i])]);
  expect(flagged).toEqual([50_000, 100_000, 150_000]);
  const { points } = await answerOf(source, {
    ...range,
    startMs: 75_000,
    stepMs: 75_000,
    aggregation: "count",
  });
  expect(points.get("a/m")!.map(([, count]) => count)).toEqual([75_000, 75_000]);
});
