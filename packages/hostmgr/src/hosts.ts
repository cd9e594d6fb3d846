/**
 * Finds hosts, checks them, and keeps their registry.
 *
 * @packageDocumentation
 */

export type { Clock, Timer } from "@mon/base";
export { CapturedOutput } from "./checks/captured-output.ts";
export { type CheckOutcome, outcomeOf } from "./checks/check-outcome.ts";
export {
  CheckScheduler,
  type CheckSchedulerDeps,
  type CheckSchedulerOptions,
  type CheckSchedulerStats,
  defaultCheckSchedulerOptions,
  nextTurnMs,
  type ScheduledCheck,
} from "./checks/check-scheduler.ts";
export {
  type CheckInput,
  type CheckOrigin,
  type CheckSpec,
  type GrpcCheck,
  type HttpCheck,
  resolveCheck,
  type ScriptCheck,
  type TcpCheck,
  withoutScripts,
} from "./checks/check-spec.ts";
export {
  afterResult,
  type CheckResult,
  type CheckState,
  type CheckStatus,
  type CheckThresholds,
  defaultCheckThresholds,
  newCheck,
  worstStatus,
} from "./checks/check-state.ts";
export {
  bodyBytesMax,
  type GrpcReading,
  type HttpReading,
  outputBytesMax,
  type ProbeOptions,
  type Probes,
  type ScriptReading,
} from "./checks/probes.ts";
export {
  type Confirmer,
  defaultSecondOpinionOptions,
  type SecondOpinionOptions,
  SecondOpinions,
} from "./checks/second-opinion.ts";
export type { PeerCounts } from "./decision/broker-condition.ts";
export type { Doubt, GuardAlarm } from "./decision/failing-hosts.ts";
export { AddressSpace, type AddressSpaceOptions, addressesMax } from "./discovery/address-space.ts";
export {
  type AgentIdentity,
  type IdentityExpectation,
  type IdentityVerdict,
  identityOf,
  type JudgedIdentity,
  judgeIdentity,
  type ProtocolRange,
} from "./discovery/agent-identity.ts";
export {
  type Beacon,
  type BeaconFault,
  type BeaconKey,
  BeaconReader,
  type BeaconReaderOptions,
  type BeaconReading,
  type BeaconSeal,
  beaconBytesMax,
  beaconKeyOf,
  encodeBeacon,
} from "./discovery/beacon.ts";
export { BeaconSender, type BeaconSenderDeps } from "./discovery/beacon-sender.ts";
export {
  type AddressRefusal,
  HostList,
  type HostListProblem,
  type HostListReading,
  hostListOf,
  hostListProblemText,
  type ListChange,
  type ListedHost,
  readHostList,
} from "./discovery/host-list.ts";
export {
  hostAddressPattern,
  hostIdPattern,
  hostLabelPattern,
  hostLabelsMax,
  hostLabelValueMax,
} from "./discovery/host-syntax.ts";
export { formatAddress, type IpAddress, parseAddress } from "./discovery/ip-address.ts";
export {
  formatRange,
  type IpRange,
  isInRange,
  overlaps,
  parseRange,
  rangeRefusalOf,
  refusalOf,
} from "./discovery/ip-range.ts";
export { createPermutation } from "./discovery/permutation.ts";
export {
  type DialOptions,
  Scan,
  type ScanDeps,
  type ScanDialer,
  type ScanFinding,
  type ScanOptions,
  type ScanProgress,
} from "./discovery/scan.ts";
export {
  defaultScanPaceOptions,
  type ProbeOutcome,
  ScanPace,
  type ScanPaceOptions,
} from "./discovery/scan-pace.ts";
export { defaultFlapDampingOptions, FlapDamping, type FlapDampingOptions } from "./registry/flap-damping.ts";
export type {
  Host,
  HostKind,
  HostOrigin,
  HostProfile,
  HostSighting,
  HostSource,
  HostSourceState,
  HostState,
  HostTransition,
  Maintenance,
} from "./registry/host.ts";
export { HostMonitor, type HostMonitorStats } from "./registry/host-monitor.ts";
export type { HostMonitorDeps, HostMonitorOptions } from "./registry/host-monitor-options.ts";
export { type HostOrder, type HostPage, type HostQuery, pageOf } from "./registry/host-page.ts";
export { isHistoryOnly, strongerKind } from "./registry/host-profile.ts";
export { type HostRecord, recordOf } from "./registry/host-record.ts";
export { HostRegistry, type HostRegistryOptions, type RegistryTransition } from "./registry/host-registry.ts";
export { HostShare, type OwnerOf, type ShareChange } from "./registry/host-share.ts";
export {
  HostWriter,
  type HostWriterDeps,
  type HostWriterOptions,
  type HostWriterStats,
} from "./registry/host-writer.ts";
export {
  type DecodedHostsCommand,
  decodeHostsCommand,
  encodeHostsCommand,
  type HostsCommand,
  hostsPerCommandMax,
} from "./registry/hosts-command.ts";
export { HostsFsm, type HostsOutcome } from "./registry/hosts-fsm.ts";
export type { MachineIdentity } from "./registry/series-evidence.ts";
export type { HostHandover, Takeover } from "./registry/takeover.ts";
export {
  type FeedItem,
  type FeedStats,
  TransitionFeed,
  type WatchOptions,
} from "./registry/transition-feed.ts";
export { defaultVerdictOptions, type Verdict, type VerdictOptions, verdictOn } from "./registry/verdict.ts";
export { type Outage, outagesOf } from "./silence/outage.ts";
export {
  defaultSilenceOptions,
  type FormerRhythm,
  freshMs,
  type HeardReport,
  type KeptRhythm,
  type MayEnd,
  type Reporting,
  type SilenceOptions,
  type SilenceScan,
} from "./silence/report-deadlines.ts";
export { type KnownRhythm, ReportRhythm } from "./silence/report-rhythm.ts";
