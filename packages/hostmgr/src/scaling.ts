/**
 * Decides how many brokers a cluster needs, and starts and stops them.
 *
 * @packageDocumentation
 */

export type { Clock, Timer } from "@mon/base";
export { Autoscaler } from "./autoscaler/autoscaler.ts";
export type { BrokerLoad, LoadSignal } from "./autoscaler/broker-load.ts";
export {
  type BrokerProvider,
  type BrokerRequest,
  type InstanceState,
  type ProviderCallOptions,
  type ProviderEdge,
  ProviderError,
  type ProviderErrorCode,
} from "./autoscaler/broker-provider.ts";
export {
  ClusterScaler,
  type ClusterScalerDeps,
  type ClusterScalerOptions,
  type ScaledBroker,
  type ScaledCluster,
} from "./autoscaler/cluster-scaler.ts";
export { MemoryProvider } from "./autoscaler/memory-provider.ts";
export { type KnownBrokers, orphansOf } from "./autoscaler/orphans.ts";
export type { Proposal } from "./autoscaler/proposal.ts";
export {
  defaultScalingActionOptions,
  isOver,
  type ScaleInState,
  type ScaleOutState,
  type ScalingAction,
  type ScalingActionOptions,
  type ScalingStep,
  type ScalingWorld,
  stepOf,
} from "./autoscaler/scaling-action.ts";
export { encodeScalingCommand, type ScalingCommand } from "./autoscaler/scaling-command.ts";
export {
  isNews,
  type ScalingChange,
  type ScalingDecision,
  type ScalingObservation,
  type ScalingPause,
  type ScalingReason,
} from "./autoscaler/scaling-decision.ts";
export { ScalingFsm, type ScalingOutcome, type ScalingState } from "./autoscaler/scaling-fsm.ts";
export {
  defaultScalingOptions,
  resolveScalingOptions,
  type ScalingOptions,
} from "./autoscaler/scaling-options.ts";
export { scalingReasonText } from "./autoscaler/scaling-reason-text.ts";
export {
  defaultScalingRunnerOptions,
  type ScalingMembers,
  ScalingRunner,
  type ScalingRunnerDeps,
  type ScalingRunnerOptions,
} from "./autoscaler/scaling-runner.ts";
export { type Candidate, victimOf } from "./autoscaler/victim.ts";
