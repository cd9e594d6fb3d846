/** Exports for the other packages of mon. They are not part of the API, and any minor release may change them. */
import type { TaskServer } from "./queries/task-server.ts";

export { ConnectionRefusals } from "./ports/connection-refusals.ts";
export { QueryRunner } from "./queries/query-runner.ts";
export { evaluateRule } from "./queries/rule-query.ts";
export { QueryActivityNode } from "./query-activity/query-activity-node.ts";
export { QueryLog } from "./query-activity/query-log.ts";
export { callOf, runQuery } from "./services/guarded-query.ts";

/** Loads the code of a query worker. It includes the engine, without which a broker starts faster. */
export async function loadTaskServer(): Promise<typeof TaskServer> {
  return (await import("./queries/task-server.ts")).TaskServer;
}
