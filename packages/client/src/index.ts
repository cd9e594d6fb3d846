/**
 * Reports metrics to mon brokers. The client streams numbered batches, buffers during outages, and fails over.
 *
 * Every report is in one of four states, which `ledger` counts: acked, rejected, dropped or buffered. A report is acked only
 * after a broker has confirmed that it is stored, or queued if the client asked for that. Nothing is dropped without being
 * counted.
 *
 * @packageDocumentation
 */

export {
  type ClientDeps,
  createClient,
  MonClient,
  type MonClientEvents,
  type TargetReport,
} from "./client.ts";
export type { Clock } from "./clock.ts";
export type { MetricDescription } from "./descriptions.ts";
export { ClientError, type ClientErrorCode } from "./errors.ts";
export type { LedgerSnapshot } from "./ledger.ts";
export type { ClientOptions } from "./options.ts";
export type { Registration } from "./presence.ts";
export type { ReportInput, SampleInput } from "./report-bytes.ts";
