import { ConcurrencyLimiter } from "@mon/rpc";
import { expect, it, vi } from "vitest";
import { moved } from "../src/queries/abort.ts";
import { evaluateTask } from "../src/queries/evaluate-task.ts";
import { QueryRunner } from "../src/queries/query-runner.ts";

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
    isPart: true,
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
