/** These are not methods of the runner, because they need the engine, without which a broker starts faster. */

import type { Divide } from "@mon/promql/internal";
import { divideAmong } from "../parts/divide.ts";
import type { StoredSeries } from "../series/host-series-source.ts";
import type { QueryRunner } from "./query-runner.ts";
import type { Attempt } from "./running-query.ts";
import { TaskDispatcher } from "./task-dispatcher.ts";
import type { Evaluated, Task, TaskControl, TaskName } from "./tasks.ts";

export function dispatcherOf(runner: QueryRunner): TaskDispatcher {
  runner.dispatcher ??= new TaskDispatcher(runner.workers);
  return runner.dispatcher;
}

/**
 * Runs a task of an admitted query, in a worker or on the main thread. In a cluster, its expressions are divided among the brokers. If
 * their results need too much memory, the task is repeated without division, because series can then be streamed.
 */
export async function evaluateTask<Name extends TaskName>(
  runner: QueryRunner,
  attempt: Attempt,
  task: Task<Name>,
  stored: StoredSeries,
): Promise<Evaluated<Name>> {
  const { brokers, samplesMax } = runner;
  const { shares } = stored;
  const dispatcher = dispatcherOf(runner);
  if (brokers !== undefined && shares !== undefined) {
    let isDivided = false;
    const divideFor =
      (control: TaskControl): Divide =>
      async (part, reads) => {
        const result = await divideAmong(brokers, shares, attempt, control, stored.replicas)(part, reads);
        isDivided ||= result !== undefined;
        return result;
      };
    try {
      return await dispatcher.run(attempt, task, stored, samplesMax, divideFor);
    } catch (error) {
      if (!(isDivided && error instanceof Error && "code" in error && error.code === "QUERY_TOO_LARGE"))
        throw error;
    }
  }
  return await dispatcher.run(attempt, task, stored, samplesMax);
}
