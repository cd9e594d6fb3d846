import { MemoryRuleStore } from "@mon/alerts";
import { queryVector } from "@mon/alerts/internal";
import { Labels, type SelectRequest } from "@mon/promql";
import { expect, it, vi } from "vitest";
import { SharedReads } from "../src/shared-reads.ts";

it("queries at the same instant read a selector once, and again when it was written to", async () => {
  const store = new MemoryRuleStore();
  const load = Labels.from([["__name__", "load"]]);
  store.add(load, 1_000, 1);
  let reads = 0;
  const source = {
    select: (request: SelectRequest) => {
      reads++;
      return store.select(request);
    },
  };
  const shared = new SharedReads(
    async () => ({ source, missing: () => ["b is away"] }),
    new AbortController().signal,
  );
  const valueAt = async (atMs: number): Promise<readonly unknown[]> => {
    const view = await shared.at(atMs);
    const [sample] = (await queryVector(view.source, "load * 2", atMs)).samples;
    return [sample?.value, reads, view.missing().includes("b is away")];
  };
  expect(await valueAt(1_000)).toEqual([2, 1, true]);
  expect(await valueAt(1_000)).toEqual([2, 1, true]);
  store.add(load, 1_000, 5);
  shared.stored(new Set(["other"]));
  expect(await valueAt(1_000)).toEqual([2, 1, true]);
  shared.stored(new Set(["load"]));
  expect(await valueAt(1_000)).toEqual([10, 2, true]);
  expect(await valueAt(2_000)).toEqual([10, 3, true]);
  // A group that is late.
  expect(await valueAt(1_000)).toEqual([10, 3, true]);
});

it.each([
  ["shares a short window", "sum_over_time(load[5m])", 10_000, 1],
  ["does not hold a long one", "sum_over_time(load[1h])", 10_000, 2],
  ["has each query read what does not fit", "load", 100, 3],
])("%s", async (_, query, bytesMax, expectedReads) => {
  const store = new MemoryRuleStore();
  store.add(Labels.from([["__name__", "load"]]), 1_000, 7);
  const select = vi.spyOn(store, "select");
  const open = async () => ({ source: store, missing: () => [] });
  const shared = new SharedReads(open, new AbortController().signal, bytesMax);
  for (const _turn of [1, 2]) {
    const { samples } = await queryVector((await shared.at(1_000)).source, query, 1_000);
    expect(samples.map(({ value }) => value)).toEqual([7]);
  }
  expect(select).toHaveBeenCalledTimes(expectedReads);
});

it("does not keep a read that only one query needed the last time", async () => {
  const store = new MemoryRuleStore();
  const select = vi.spyOn(store, "select");
  const shared = new SharedReads(
    async () => ({ source: store, missing: () => [] }),
    new AbortController().signal,
  );
  const readsOf = async (atMs: number, queries: number): Promise<number> => {
    select.mockClear();
    for (let i = 0; i < queries; i++) await queryVector((await shared.at(atMs)).source, "load", atMs);
    return select.mock.calls.length;
  };
  expect([await readsOf(1_000, 1), await readsOf(2_000, 5), await readsOf(3_000, 5)]).toEqual([1, 2, 1]);
});

it("a read that did not fit leaves its room to others", async () => {
  const store = new MemoryRuleStore();
  for (const instance of ["a", "b"])
    store.add(Labels.from(Object.entries({ __name__: "load", instance })), 1_000, 7);
  const select = vi.spyOn(store, "select");
  const open = async () => ({ source: store, missing: () => [] });
  const { source } = await new SharedReads(open, new AbortController().signal, 700).at(1_000);
  await queryVector(source, "load", 1_000);
  select.mockClear();
  for (const _turn of [1, 2]) await queryVector(source, 'load{instance="a"}', 1_000);
  expect(select).toHaveBeenCalledTimes(1);
});

it.each([
  ["stops dividing a short read that many rules share", 300_000, 8],
  ["always divides a long read", 3_600_000, 20],
])("%s", async (_, untilMs, divisions) => {
  const shares = vi.fn(async () => []);
  const { signal } = new AbortController();
  const shared = new SharedReads(
    async () => ({ source: new MemoryRuleStore(), missing: () => [], shares }),
    signal,
  );
  const read = { matchers: [], afterMs: 0, untilMs, signal } as unknown as SelectRequest;
  for (let rule = 0; rule < 20; rule++) await (await shared.at(untilMs)).shares!([read], signal);
  expect(shares).toHaveBeenCalledTimes(divisions);
});
