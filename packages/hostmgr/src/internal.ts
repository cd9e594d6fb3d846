/**
 * Exports for mon's other packages. They are not part of the API, and may change in any minor release.
 *
 * @packageDocumentation
 */

export type { ScaledBroker } from "./autoscaler/cluster-scaler.ts";
export { MemoryProvider } from "./autoscaler/memory-provider.ts";
export { orphansOf } from "./autoscaler/orphans.ts";
export { isOver, type ScalingAction } from "./autoscaler/scaling-action.ts";
export { isNews, type ScalingChange, type ScalingReason } from "./autoscaler/scaling-decision.ts";
export { scalingReasonText } from "./autoscaler/scaling-reason-text.ts";
export { type Headroom, headroomOf } from "./capacity/headroom.ts";
export { type BrokerFigures, type LoadFigure, loadQueries, readFigures } from "./capacity/load-figures.ts";
export { type ClusterLayout, layoutOf, type MachineLoss, machineLossesOf } from "./capacity/machine-loss.ts";
export { CapturedOutput } from "./checks/captured-output.ts";
export { type CheckState, type CheckStatus, newCheck } from "./checks/check-state.ts";
export { bodyBytesMax, type GrpcReading, type HttpReading, type ScriptReading } from "./checks/probes.ts";
export type { Confirmer } from "./checks/second-opinion.ts";
export type { PeerCounts } from "./decision/broker-condition.ts";
export type { GuardAlarm } from "./decision/failing-hosts.ts";
export { AddressSpace } from "./discovery/address-space.ts";
export {
  type AgentIdentity,
  type IdentityVerdict,
  identityOf,
  judgeIdentity,
} from "./discovery/agent-identity.ts";
export { type BeaconFault, type BeaconReading, encodeBeacon } from "./discovery/beacon.ts";
export { type AddressRefusal, HostList, type HostListProblem } from "./discovery/host-list.ts";
export {
  hostAddressPattern,
  hostIdPattern,
  hostLabelPattern,
  hostLabelsMax,
  hostLabelValueMax,
} from "./discovery/host-syntax.ts";
export { parseAddress } from "./discovery/ip-address.ts";
export {
  formatRange,
  type IpRange,
  overlaps,
  parseRange,
  rangeRefusalOf,
  refusalOf,
} from "./discovery/ip-range.ts";
export type { DialOptions } from "./discovery/scan.ts";
export { defaultScanPaceOptions, type ProbeOutcome, type ScanPaceOptions } from "./discovery/scan-pace.ts";
export { defineNumberRow, type NumberRowClass } from "./number-row.ts";
export type { HostKind, HostOrigin, HostSource, HostTransition, Maintenance } from "./registry/host.ts";
export type { HostOrder } from "./registry/host-page.ts";
export { isHistoryOnly, strongerKind } from "./registry/host-profile.ts";
export { recordOf } from "./registry/host-record.ts";
export { decodeHostsCommand } from "./registry/hosts-command.ts";
export { Interner, internLabels } from "./registry/interner.ts";
export { RecordTable } from "./registry/record-table.ts";
export type { MachineIdentity } from "./registry/series-evidence.ts";
export type { HostHandover } from "./registry/takeover.ts";
export type { FeedItem, WatchOptions } from "./registry/transition-feed.ts";
export { defaultVerdictOptions, verdictOn } from "./registry/verdict.ts";
export { type FormerRhythm, freshMs, type HeardReport, type KeptRhythm } from "./silence/report-deadlines.ts";
export { ReportRhythm } from "./silence/report-rhythm.ts";
export type { Labels } from "./targets/target-source.ts";
