import { ConcurrencyLimiter, WatchHub } from "@mon/rpc";
import { systemClock } from "@mon/runtime";
import { Liveness, rehearseQuery } from "@mon/server";
import { MemoryStore } from "@mon/store";
import { expect, it } from "vitest";

it("rehearses a query to its last message, without what queries are answered from", async () => {
  await using store = new MemoryStore();
  await store.open();
  const deps = {
    source: {
      view: () => {
        throw new Error("the store was read");
      },
    },
    liveness: new Liveness(),
    watch: { activityOf: async () => new Map() },
    watchHub: new WatchHub(),
    clock: systemClock,
    clockProblem: () => undefined,
    limiter: new ConcurrencyLimiter(1, "queries"),
    samplesMax: 1_000,
    timeoutMs: 30_000,
    draining: new AbortController().signal,
  };
  expect(await rehearseQuery(deps, store)).toMatchObject([
    { series: [{ series: { name: "rehearsals" }, values: [1] }] },
    { summary: { series: 1, samplesRead: 1n, partial: false } },
  ]);
});
