import { steadyClock } from "@mon/base/node";
import { ConcurrencyLimiter } from "@mon/rpc";
import { expect, it, vi } from "vitest";
import { moved } from "../src/queries/abort.ts";
import { evaluateTask } from "../src/queries/evaluate-task.ts";
import { QueryRunner } from "../src/queries/query-runner.ts";
import { WorkerPool } from "../src/queries/worker-pool.ts";

it("ends a part on the main thread when the query that it belongs to moves to a worker", async () => {
  const limiter = new ConcurrencyLimiter(1, "queries");
  const runner = new QueryRunner({
    limiter,
    draining: new AbortController().signal,
    limits: { samplesMax: 100 },
  });
  const whole = new AbortController();
  using query = runner.begin({
    api: "part",
    text: "up",
    partOf: "query",
    timeoutMs: 30_000,
    signal: whole.signal,
  });
  // Each try gets a meter. Without this limit, a loop of tries would block the test's thread.
  const newMeter = query.newMeter.bind(query);
  const tries = vi.spyOn(query, "newMeter").mockImplementation(() => {
    if (tries.mock.calls.length > 3) throw new Error("too many tries");
    return newMeter();
  });
  const source = {
    async *select() {
      whole.abort(moved);
      yield [];
      whole.signal.throwIfAborted();
    },
  };
  const task = { name: "series", input: { query: "up", at: 0 } } as const;

  const result = query.run((attempt) => evaluateTask(runner, attempt, task, { source, missing: () => [] }));
  await expect(result).rejects.toThrow();
  expect(tries).toHaveBeenCalledOnce();
});

it("keeps the parts of one query on the main thread, and seeks a worker for those of another", async () => {
  using pick = vi.spyOn(WorkerPool.prototype, "pick");
  const runner = new QueryRunner({
    limiter: new ConcurrencyLimiter(4, "queries"),
    draining: new AbortController().signal,
    limits: { samplesMax: 100 },
    workers: { startWorker: vi.fn(), sizeMax: () => 0, clock: steadyClock, onFailure: vi.fn() },
  });
  const end = Promise.withResolvers<void>();
  const running: Promise<unknown>[] = [];
  const seeksWorker = async (partOf: string) => {
    pick.mockClear();
    const reading = Promise.withResolvers<void>();
    const source = {
      async *select() {
        reading.resolve();
        await end.promise;
        yield [];
      },
    };
    const task = { name: "series", input: { query: "rate(up[5m])", at: 0 } } as const;
    const query = runner.begin({ api: "part", text: "up", partOf, timeoutMs: 30_000 });
    running.push(query.run((attempt) => evaluateTask(runner, attempt, task, { source, missing: () => [] })));
    await reading.promise;
    return pick.mock.calls.length > 0;
  };
  expect([await seeksWorker("a"), await seeksWorker("a"), await seeksWorker("b")]).toEqual([
    false,
    false,
    true,
  ]);
  end.resolve();
  await Promise.all(running);
});
