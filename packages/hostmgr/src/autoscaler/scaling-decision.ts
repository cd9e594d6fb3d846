import type { BrokerLoad } from "./broker-load.ts";
import type { Proposal } from "./proposal.ts";

/** The reasons of a decision, in the order in which limits are applied. */
export type ScalingReason =
  /** All signals are near their targets. */
  | "WithinTolerance"
  /** The number that the signals ask for. */
  | "AsWanted"
  /** The number was set manually. */
  | "Manual"
  /** No broker reports a signal. */
  | "NoMetrics"
  /** Some broker does not report a signal, so none is removed. */
  | "MissingMetrics"
  /** There are more brokers than the maximum. */
  | "AboveMax"
  /** The need for more brokers has not lasted long enough. */
  | "StabilizedOut"
  /** The need for fewer brokers has not lasted long enough. */
  | "StabilizedIn"
  /** The limit of changes in a period is reached. */
  | "PolicyLimited"
  /** A broker was added recently, so none is removed. */
  | "CoolingDown"
  /** Another broker is being created or removed first. */
  | "ProvisioningInFlight"
  | "AtMin"
  | "AtMax"
  /** The replication factor or the number of Raft voters requires this many brokers. */
  | "QuorumGuard"
  /** No broker can be removed: the provider did not create them, or they are the last of their zones. */
  | "NoneRemovable"
  /** Scaling is paused in this direction. */
  | "Paused";

/** The directions that are paused. */
export type ScalingPause = "none" | "in" | "out" | "all";

/** A change of the number of brokers. */
export interface ScalingChange {
  readonly atMs: number;
  /** Positive for added brokers, negative for removed ones. */
  readonly brokers: number;
}

export interface ScalingObservation {
  readonly nowMs: number;
  /** One for each active broker, also for those without reports. */
  readonly loads: readonly BrokerLoad[];
  /** Brokers that are being created. */
  readonly creating: number;
  /** Brokers that are being removed; they are not in `loads`. */
  readonly removing: number;
  readonly replicationFactor: number;
  readonly voters: number;
  /** Recent changes, newest last. They have to cover {@link ScalingOptions.inAfterOutMs} and both rate limit periods. */
  readonly changes: readonly ScalingChange[];
  readonly pause: ScalingPause;
  /** A number that was set manually, and replaces the signals. */
  readonly manual?: number | undefined;
}

/** A decision, with what it is based on. */
export interface ScalingDecision {
  readonly atMs: number;
  /** Active brokers, and those that are being created. */
  readonly current: number;
  /** The number of brokers that the cluster should have. */
  readonly desired: number;
  /** The number that the signals proposed or that was set manually, before any limit was applied. */
  readonly wanted: number;
  /** The number of copies of each report. Like `voters`, it is absent in decisions of older brokers. */
  readonly replicationFactor?: number;
  readonly voters?: number;
  readonly proposals: readonly Proposal[];
  /** The proposals of the signals in `customTargets`; absent if there are none. */
  readonly customProposals?: readonly Proposal<string>[];
  /** The reason of the number, and each limit that changed it, in order. */
  readonly reasons: readonly ScalingReason[];
}

/** Whether a decision differs from the one before. */
export function isNews(decision: ScalingDecision, before: ScalingDecision | undefined): boolean {
  return decision.desired !== before?.desired || decision.reasons.join() !== before.reasons.join();
}
