/** What a query worker imports. It is separate from `internal.ts`, so that a worker does not load the servers. It is not part of the API. */
export { TaskServer } from "./queries/task-server.ts";
