/**
 * Reports metrics to mon brokers. The client streams numbered batches, buffers during outages, and fails over.
 *
 * Every report is in one of four states, which `ledger` counts: acked, rejected, dropped or buffered. A report is acked only
 * after a broker has confirmed that it is stored, or queued if the client asked for that. Nothing is dropped without being
 * counted.
 *
 * @packageDocumentation
 */

export type { Random } from "@mon/base";
export {
  type ClientDeps,
  type ClientState,
  createClient,
  MonClient,
  type MonClientEvents,
  type TargetReport,
} from "./client.ts";
export type { Clock, Timer } from "./clock.ts";
export type { MetricDescription } from "./descriptions.ts";
export { ClientError, type ClientErrorCode } from "./errors.ts";
export type { Count, LedgerSnapshot, Tally } from "./ledger.ts";
export {
  type AckDurability,
  type ClientOptions,
  type ClientTls,
  defaults,
  type ResolvedOptions,
  resolveOptions,
} from "./options.ts";
export type { Registration } from "./presence.ts";
export type { AnySampleInput, ReportInput, SampleInput, SampleKind } from "./report-bytes.ts";
export type { DropReason, PushResult } from "./session.ts";
