import type { ScalingReason } from "./scaling-decision.ts";

/** A human-readable clause for each reason of a decision. */
export const scalingReasonText: Readonly<Record<ScalingReason, string>> = Object.freeze({
  WithinTolerance: "all signals are near their targets",
  AsWanted: "the load needs it",
  Manual: "the number was set manually",
  NoMetrics: "no broker reports its load",
  MissingMetrics: "some brokers do not report their load, so none is removed",
  AboveMax: "there are more than the maximum",
  StabilizedOut: "the need for more has not lasted long enough",
  StabilizedIn: "the need for fewer has not lasted long enough",
  PolicyLimited: "the limit of changes in this period is reached",
  CoolingDown: "one was added recently",
  ProvisioningInFlight: "another broker is being added or removed first",
  AtMin: "this is the minimum",
  AtMax: "this is the maximum",
  QuorumGuard: "copies of reports and Raft voters need this many",
  NoneRemovable: "the provider can remove none of them",
  Paused: "scaling is paused",
});
