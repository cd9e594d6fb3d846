/**
 * A state machine for `@mon/raft` that replicates silences, acknowledgements and rule files. This entry point does not load the query engine.
 *
 * @packageDocumentation
 */
export {
  type AcknowledgementChange,
  type AlertsChange,
  type AlertsCommand,
  encodeAlertsCommand,
} from "./agreed/alerts-command.ts";
export { AlertsFsm, type AlertsOutcome } from "./agreed/alerts-fsm.ts";
export type { Acknowledgement } from "./notify/acknowledgement.ts";
export type { Silence } from "./notify/silence.ts";
