/**
 * A state machine for `@mon/raft` that replicates silences and rule files. This entry point does not load the query engine.
 *
 * @packageDocumentation
 */
export { type AlertsChange, type AlertsCommand, encodeAlertsCommand } from "./agreed/alerts-command.ts";
export { AlertsFsm, type AlertsOutcome } from "./agreed/alerts-fsm.ts";
export type { Silence } from "./notify/silence.ts";
