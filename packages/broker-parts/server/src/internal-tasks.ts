/** The code that runs tasks. It is separate from `internal.ts`, so that a worker does not load the servers. It is not part of the API. */
export { dispatcherOf, evaluateTask } from "./queries/evaluate-task.ts";
export { TaskServer } from "./queries/task-server.ts";
