/**
 * Decides how many brokers a cluster needs, and starts and stops them.
 *
 * @packageDocumentation
 */

export { Autoscaler } from "./autoscaler/autoscaler.ts";
export type { BrokerLoad } from "./autoscaler/broker-load.ts";
export {
  type BrokerProvider,
  type BrokerRequest,
  type InstanceState,
  type ProviderCallOptions,
  type ProviderEdge,
  ProviderError,
  type ProviderErrorCode,
} from "./autoscaler/broker-provider.ts";
export type { ScaledBroker } from "./autoscaler/cluster-scaler.ts";
export {
  ClusterScaler,
  type ClusterScalerDeps,
  type ClusterScalerOptions,
  type ScaledCluster,
} from "./autoscaler/cluster-scaler.ts";
export type { ScalingAction } from "./autoscaler/scaling-action.ts";
export { encodeScalingCommand, type ScalingCommand } from "./autoscaler/scaling-command.ts";
export type { ScalingDecision, ScalingObservation } from "./autoscaler/scaling-decision.ts";
export type { ScalingOutcome } from "./autoscaler/scaling-fsm.ts";
export { ScalingFsm, type ScalingState } from "./autoscaler/scaling-fsm.ts";
export type { ScalingOptions } from "./autoscaler/scaling-options.ts";
export type { ScalingRunnerDeps, ScalingRunnerOptions } from "./autoscaler/scaling-runner.ts";
export { type ScalingMembers, ScalingRunner } from "./autoscaler/scaling-runner.ts";
