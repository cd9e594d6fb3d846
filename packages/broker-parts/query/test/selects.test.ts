import { fragmentFromSamples, MemoryStore, type MetricStore, selectByHost } from "@mon/store";
import { expect, it } from "vitest";
import { aggregations } from "../src/index.ts";
import { answerOf } from "./answer.ts";

class SelectingStore extends MemoryStore {
  readonly selected: unknown[] = [];
  readonly select: NonNullable<MetricStore["select"]> = (wanted) => {
    this.selected.push(wanted.hostIds);
    return selectByHost(this, wanted);
  };
}

/** Hosts with two series, but for `c`, which has four. */
async function storeOfHosts(): Promise<SelectingStore> {
  const store = new SelectingStore();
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
  "selects small hosts together, with the same answer: %s",
  async (aggregation) => {
    const store = await storeOfHosts();
    const wanted = { ...request, ...(aggregation && { aggregation }) };
    const expected = await answerOf(store, wanted, { seriesPerPass: 3 });
    expect(await answerOf(store, wanted, { seriesPerPass: 3, selects: true })).toEqual(expected);
    expect(store.selected).toEqual([["a", "b"], ["d"]]);
  },
);

it.each([
  ["samples as stored", { stepMs: 0 }],
  ["what replicas may answer", { ageMsMax: 1_000 }],
  ["a range that is too long to hold", { endMs: 1e10, stepMs: 1e7 }],
])("reads host by host for %s", async (_, other) => {
  const store = await storeOfHosts();
  const { summary } = await answerOf(store, { ...request, ...other }, { selects: true });
  expect([summary.series, store.selected]).toEqual([10, []]);
});
