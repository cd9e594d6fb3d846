/**
 * Finds hosts, checks them, and keeps their registry.
 *
 * @packageDocumentation
 */

export type { Clock } from "@mon/base/internal";
export { type CheckOutcome, outcomeOf } from "./checks/check-outcome.ts";
export type { CheckSchedulerStats, ScheduledCheck } from "./checks/check-scheduler.ts";
export {
  CheckScheduler,
  type CheckSchedulerDeps,
  type CheckSchedulerOptions,
} from "./checks/check-scheduler.ts";
export type { CheckOrigin } from "./checks/check-spec.ts";
export { type CheckInput, type CheckSpec, resolveCheck } from "./checks/check-spec.ts";
export type { CheckResult } from "./checks/check-state.ts";
export type { Probes } from "./checks/probes.ts";
export type { AgentIdentity } from "./discovery/agent-identity.ts";
export type { BeaconKey, BeaconReading } from "./discovery/beacon.ts";
export { type Beacon, BeaconReader, beaconKeyOf } from "./discovery/beacon.ts";
export { BeaconSender, type BeaconSenderDeps } from "./discovery/beacon-sender.ts";
export type { AddressRefusal, HostListReading } from "./discovery/host-list.ts";
export { type ListedHost, readHostList } from "./discovery/host-list.ts";
export type { DialOptions } from "./discovery/scan.ts";
export {
  Scan,
  type ScanDeps,
  type ScanDialer,
  type ScanFinding,
  type ScanOptions,
  type ScanProgress,
} from "./discovery/scan.ts";
export type { ProbeOutcome } from "./discovery/scan-pace.ts";
export type { Host, HostProfile, HostSighting, HostState } from "./registry/host.ts";
export type { HostMonitorStats } from "./registry/host-monitor.ts";
export { HostMonitor } from "./registry/host-monitor.ts";
export type { HostMonitorDeps, HostMonitorOptions } from "./registry/host-monitor-options.ts";
export type { HostPage, HostQuery } from "./registry/host-page.ts";
export type { HostRecord } from "./registry/host-record.ts";
export { HostRegistry, type HostRegistryOptions, type RegistryTransition } from "./registry/host-registry.ts";
export { encodeHostsCommand, type HostsCommand } from "./registry/hosts-command.ts";
export type { HostsOutcome } from "./registry/hosts-fsm.ts";
export { HostsFsm } from "./registry/hosts-fsm.ts";
export type { FeedItem, WatchOptions } from "./registry/transition-feed.ts";
export { type Outage, outagesOf } from "./silence/outage.ts";
export type { HeardReport, Reporting } from "./silence/report-deadlines.ts";
export type { SenderProgress, SenderQuestion } from "./silence/sender-waits.ts";
