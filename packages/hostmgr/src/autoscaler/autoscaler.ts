import type { BrokerLoad, LoadSignal } from "./broker-load.ts";
import { latencyProposalOf, type Proposal, proposalOf } from "./proposal.ts";
import type { ScalingDecision, ScalingObservation, ScalingReason } from "./scaling-decision.ts";
import { resolveScalingOptions, type ScalingOptions } from "./scaling-options.ts";

/** The number of brokers that was recommended at one time. */
interface Recommendation {
  readonly atMs: number;
  readonly brokers: number;
}

/** The option that has the target of each signal. */
const targetOptions = [
  ["cpu", "targetCpu"],
  ["memory", "targetMemory"],
  ["agentConnections", "targetConnections"],
] as const;

/**
 * Decides how many brokers a cluster needs. Call {@link Autoscaler.decide} about every 15 s, only on the leader, with the current
 * observation, and carry out the decision. It remembers recommendations for the length of the windows, and removes no broker
 * before it has seen a whole window.
 *
 * A decision takes the highest number that a signal proposes, and then applies in this order: the stabilization windows (the
 * lowest recommendation of the window for adding, the highest of the window for removing); the limits for each period, and the
 * wait after adding; minimum, maximum and quorum; a pause. When there are more brokers than the maximum, it removes some, with
 * all limits for removing.
 *
 * No broker is removed while a signal is unknown. A signal is ignored only if no target was passed for it, and no broker has ever
 * reported it.
 */
export class Autoscaler {
  #options: ScalingOptions;
  /** The signals for which a target was passed, and those that were reported. */
  #targeted: readonly string[];
  readonly #reported = new Set<string>();
  /** The recommendations within the longer of the two windows, oldest first. */
  #recommendations: Recommendation[] = [];

  /** @throws {RangeError} naming the option that is out of range */
  constructor(options: Partial<ScalingOptions> = {}) {
    this.#options = resolveScalingOptions(options);
    this.#targeted = targetedIn(options);
  }

  /**
   * Replaces the options, and keeps the recorded recommendations. If a window now exceeds that history, it allows no change until
   * enough has been recorded.
   *
   * @throws {RangeError} naming the option that is out of range; then the old options stay
   */
  configure(options: Partial<ScalingOptions>): void {
    this.#options = resolveScalingOptions(options);
    this.#targeted = targetedIn(options);
  }

  /**
   * Returns the decision for an observation. O(brokers + recorded recommendations).
   *
   * @param observation - if its `nowMs` is earlier than that of the previous call, the previous time is used
   * @throws {RangeError} if a load has a custom signal without a target
   */
  decide(observation: ScalingObservation): ScalingDecision {
    const { loads, creating, nowMs, manual, replicationFactor, voters } = observation;
    const current = loads.length + creating;
    const { proposals, customProposals } = this.#proposalsFor(observation);
    const isUsed = ({ signal }: Proposal): boolean =>
      signal === "ackP95Ms" || this.#targeted.includes(signal) || this.#reported.has(signal);
    const used = [...proposals.filter(isUsed), ...customProposals];
    const reasons: ScalingReason[] = [];
    const wanted = manual ?? wantedBy(used, current, reasons);
    if (manual !== undefined) reasons.push("Manual");
    const atMs = Math.max(nowMs, this.#recommendations.at(-1)?.atMs ?? nowMs);
    const allowed = this.#allowed(wanted, current, used, reasons);
    this.#note({ atMs, brokers: allowed });
    // Windows and waits are for signals that fluctuate, not for a number that was set manually.
    const isManual = allowed === manual;
    let desired = isManual ? allowed : this.#stabilised(allowed, current, atMs, reasons);
    desired = this.#limited(desired, observation, isManual, reasons);
    desired = this.#bounded(desired, observation, reasons);
    if (isPaused(observation, desired, current)) {
      reasons.push("Paused");
      desired = current;
    }
    return {
      atMs,
      current,
      desired,
      wanted,
      replicationFactor,
      voters,
      proposals,
      reasons,
      ...(customProposals.length > 0 && { customProposals }),
    };
  }

  #proposalsFor({ loads, creating, nowMs }: ScalingObservation): {
    proposals: Proposal[];
    customProposals: Proposal<string>[];
  } {
    const { tolerance, warmUpMs, ackP95MsMax, customTargets = {} } = this.#options;
    assertTargeted(loads, customTargets);
    for (const [signal] of targetOptions)
      if (loads.some((load) => load[signal] !== undefined)) this.#reported.add(signal);
    const common = { loads, inFlight: creating, tolerance, nowMs, warmUpMs };
    return {
      proposals: [
        ...targetOptions.map(([signal, option]) =>
          proposalOf(signal, (load) => load[signal], { ...common, target: this.#options[option] }),
        ),
        latencyProposalOf({ loads, inFlight: creating, target: ackP95MsMax }),
      ],
      customProposals: Object.entries(customTargets).map(([name, target]) =>
        proposalOf(name, ({ custom }) => custom?.[name], { ...common, target }),
      ),
    };
  }

  /**
   * Caps the recommendation at the maximum if the cluster already exceeds it, which happens when the maximum was lowered or
   * brokers were started manually.
   */
  #allowed(
    wanted: number,
    current: number,
    proposals: readonly Proposal<string>[],
    reasons: ScalingReason[],
  ): number {
    const { maxBrokers } = this.#options;
    if (current <= maxBrokers || wanted <= maxBrokers) return wanted;
    if (!hasUnknownLoad(proposals)) return because("AboveMax", maxBrokers, reasons);
    if (!reasons.includes("NoMetrics") && !reasons.includes("MissingMetrics")) reasons.push("MissingMetrics");
    return current;
  }

  #note(recommendation: Recommendation): void {
    this.#recommendations.push(recommendation);
    const { outWindowMs, inWindowMs } = this.#options;
    const oldestMs = recommendation.atMs - Math.max(outWindowMs, inWindowMs);
    // Keep the last recommendation before the window, because it was in effect when the window began.
    const first = this.#recommendations.findLastIndex(({ atMs }) => atMs <= oldestMs);
    if (first > 0) this.#recommendations = this.#recommendations.slice(first);
  }

  /** Applies the stabilization windows: the number changes only as far as every recommendation in the window supports. */
  #stabilised(wanted: number, current: number, nowMs: number, reasons: ScalingReason[]): number {
    const { outWindowMs, inWindowMs } = this.#options;
    const rememberedMs = nowMs - this.#recommendations[0]!.atMs;
    if (wanted > current) {
      const least = Math.min(...this.#recommendedSince(nowMs - outWindowMs));
      const seen = rememberedMs >= outWindowMs ? least : Math.min(least, current);
      if (seen < wanted) reasons.push("StabilizedOut");
      return Math.max(current, seen);
    }
    if (wanted < current) {
      const most = Math.max(...this.#recommendedSince(nowMs - inWindowMs));
      const seen = rememberedMs >= inWindowMs ? most : Math.max(most, current);
      if (seen > wanted) reasons.push("StabilizedIn");
      return Math.min(current, seen);
    }
    return wanted;
  }

  #recommendedSince(startMs: number): number[] {
    const first = this.#recommendations.findLastIndex(({ atMs }) => atMs <= startMs);
    return this.#recommendations.slice(Math.max(first, 0)).map(({ brokers }) => brokers);
  }

  /** Applies the rate limits, and holds the number while a conflicting action is running. */
  #limited(
    desired: number,
    { loads, creating, removing, changes, nowMs }: ScalingObservation,
    isManual: boolean,
    reasons: ScalingReason[],
  ): number {
    const current = loads.length + creating;
    const { outStepBrokers, outStepShare, outPeriodMs, inPeriodMs, inAfterOutMs } = this.#options;
    if (desired > current) {
      if (removing > 0) return because("ProvisioningInFlight", current, reasons);
      const added = sumOf(changes, nowMs - outPeriodMs, 1);
      const before = current - added;
      const most = before + Math.max(outStepBrokers, Math.floor(before * outStepShare));
      return desired > most ? because("PolicyLimited", Math.max(current, most), reasons) : desired;
    }
    if (desired < current) {
      if (creating + removing > 0) return because("ProvisioningInFlight", current, reasons);
      if (!isManual && sumOf(changes, nowMs - inAfterOutMs, 1) > 0)
        return because("CoolingDown", current, reasons);
      if (!isManual && sumOf(changes, nowMs - inPeriodMs, -1) < 0)
        return because("PolicyLimited", current, reasons);
      return desired < current - 1 ? because("PolicyLimited", current - 1, reasons) : desired;
    }
    return desired;
  }

  #bounded(
    desired: number,
    { replicationFactor, voters, loads, creating }: ScalingObservation,
    reasons: ScalingReason[],
  ): number {
    const { minBrokers, maxBrokers } = this.#options;
    const current = loads.length + creating;
    if (desired > current && desired > maxBrokers) return because("AtMax", maxBrokers, reasons);
    const quorum = Math.max(replicationFactor, voters);
    // The quorum can block a removal, but never causes an addition. The minimum applies at once, without a window.
    if (desired < quorum && desired < current)
      desired = because("QuorumGuard", Math.min(quorum, current), reasons);
    return desired < minBrokers ? because("AtMin", minBrokers, reasons) : desired;
  }
}

function targetedIn(options: Partial<ScalingOptions>): LoadSignal[] {
  return targetOptions.filter(([, option]) => options[option] !== undefined).map(([signal]) => signal);
}

function assertTargeted(loads: readonly BrokerLoad[], targets: Readonly<Record<string, number>>): void {
  for (const { nodeId, custom } of loads) {
    const name = Object.keys(custom ?? {}).find((key) => !Object.hasOwn(targets, key));
    if (name !== undefined)
      throw new RangeError(
        `${nodeId} reports the signal ${name}, which has no target: add it to customTargets`,
      );
  }
}

function because(reason: ScalingReason, brokers: number, reasons: ScalingReason[]): number {
  reasons.push(reason);
  return brokers;
}

/** The highest number that a signal proposes. While metrics are missing, it is not below the current number. */
function wantedBy(proposals: readonly Proposal<string>[], current: number, reasons: ScalingReason[]): number {
  const numbers = proposals.map(({ brokers }) => brokers).filter((brokers) => brokers !== undefined);
  if (numbers.length === 0) return because("NoMetrics", current, reasons);
  const wanted = Math.max(...numbers);
  if (wanted < current && hasUnknownLoad(proposals)) return because("MissingMetrics", current, reasons);
  return because(wanted === current ? "WithinTolerance" : "AsWanted", wanted, reasons);
}

/** Whether the load of any broker is unknown. Ack latency is ignored, because it does not measure load. */
function hasUnknownLoad(proposals: readonly Proposal<string>[]): boolean {
  const ofLoad = proposals.filter(({ signal }) => signal !== "ackP95Ms");
  return ofLoad.length === 0 || ofLoad.some(({ value, missing }) => value === undefined || missing > 0);
}

/** Returns the number of brokers added since `sinceMs` or, with `sign` −1, the negated number of those removed. */
function sumOf(changes: ScalingObservation["changes"], sinceMs: number, sign: 1 | -1): number {
  let sum = 0;
  for (const { atMs, brokers } of changes) if (atMs > sinceMs && brokers * sign > 0) sum += brokers;
  return sum;
}

function isPaused({ pause }: ScalingObservation, desired: number, current: number): boolean {
  if (desired > current) return pause === "out" || pause === "all";
  return desired < current && (pause === "in" || pause === "all");
}
