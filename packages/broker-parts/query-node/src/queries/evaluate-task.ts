/** These are not methods of the runner, because they need the engine, without which a broker starts faster. */
import type { StoredSeries } from "../series/host-series-source.ts";
import type { QueryRunner } from "./query-runner.ts";
import type { Attempt } from "./running-query.ts";
import { TaskDispatcher } from "./task-dispatcher.ts";
import type { Evaluated, Task, TaskName } from "./tasks.ts";

export function dispatcherOf(runner: QueryRunner): TaskDispatcher {
  runner.dispatcher ??= new TaskDispatcher(runner.workers);
  return runner.dispatcher;
}

/** Runs a task of an admitted query, in a worker or on the main thread. */
export function evaluateTask<Name extends TaskName>(
  runner: QueryRunner,
  attempt: Attempt,
  task: Task<Name>,
  stored: StoredSeries,
): Promise<Evaluated<Name>> {
  return dispatcherOf(runner).run(attempt, task, stored, runner.samplesMax);
}
