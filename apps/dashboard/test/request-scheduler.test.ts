import { expect, it, onTestFinished, vi } from "vitest";
import { RequestScheduler } from "../src/api/request-scheduler.ts";

it("sends first requests at once, and at most four refreshes a second, without those that were cancelled", async () => {
  vi.useFakeTimers({ now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  const scheduler = new RequestScheduler({
    now: Date.now,
    setTimeout: (task, delayMs) => setTimeout(task, delayMs),
  });
  const queries = Array.from({ length: 30 }, () => new AbortController());
  await Promise.all(queries.map(({ signal }) => scheduler.admit(signal)));

  const sentAtMs: number[] = [];
  const refreshes = Promise.allSettled(
    queries.map(async ({ signal }) => {
      scheduler.deprioritise(signal);
      await scheduler.admit(signal);
      sentAtMs.push(Date.now());
    }),
  );
  queries[7]!.abort();
  await vi.runAllTimersAsync();
  await refreshes;
  expect(sentAtMs).toHaveLength(29);
  for (const [index, atMs] of sentAtMs.slice(4).entries())
    expect(atMs - sentAtMs[index]!).toBeGreaterThan(1_000);
});
