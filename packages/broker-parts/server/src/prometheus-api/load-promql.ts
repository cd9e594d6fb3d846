import { StoreSource } from "@mon/query";
import { openSeries, QueryRunner } from "@mon/query-node";
import { ConcurrencyLimiter } from "@mon/rpc";
import { fragmentFromSamples, Kind, MemoryStore } from "@mon/store";

/**
 * Loads the PromQL engine, and runs a query on a small store in memory. V8 compiles each function at its first call, and a query calls
 * hundreds, which would otherwise delay the first real one.
 */
export async function loadPromql(): Promise<void> {
  await using store = new MemoryStore();
  await store.open();
  const sample = { name: "m", kind: Kind.counter, labels: [], flags: 0 };
  await store.write([1, 2].map((value) => fragmentFromSamples("warm-up", value, [{ ...sample, value }])));
  const stored = await openSeries(new StoreSource(store));
  const runner = new QueryRunner({
    limiter: new ConcurrencyLimiter(1, "queries"),
    draining: new AbortController().signal,
    limits: { samplesMax: 1_000 },
  });
  const input = { query: "sum(rate(m[5m]) / m)", at: { startMs: 1, endMs: 2, stepMs: 1 } };
  const { evaluateTask } = await import("./engine.ts");
  using query = runner.begin({ api: "warm-up", text: input.query, timeoutMs: 600_000 });
  await query.run((attempt) => evaluateTask(runner, attempt, { name: "series", input }, stored));
}
