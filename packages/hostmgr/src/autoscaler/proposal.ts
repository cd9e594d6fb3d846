import { type BrokerLoad, isReading, type LoadSignal } from "./broker-load.ts";

/** The number of brokers that a signal proposes. */
export interface Proposal<Signal extends string = LoadSignal | "ackP95Ms"> {
  readonly signal: Signal;
  /** The mean over the warmed-up brokers that reported the signal (the maximum for `ackP95Ms`); undefined if none did. */
  readonly value: number | undefined;
  readonly target: number;
  /** The number of brokers that did not report the signal. */
  readonly missing: number;
  /** The proposed number; undefined without reports. */
  readonly brokers: number | undefined;
}

export interface ProposalInput {
  readonly loads: readonly BrokerLoad[];
  /** The number of brokers being created. They count as idle. */
  readonly inFlight: number;
  readonly target: number;
  readonly tolerance: number;
  readonly nowMs: number;
  readonly warmUpMs: number;
}

/**
 * Returns the number of brokers that brings a signal's mean to its target: brokers × mean / target, rounded up. Within the
 * tolerance it returns the current number.
 *
 * Missing data dampens the change. For a removal, brokers without a report count as being at the target. For an addition, they
 * and brokers that are still warming up count as idle. If that cancels the change, the number stays.
 *
 * @see Kubernetes' Horizontal Pod Autoscaler, "Algorithm details". Unlike there, removal waits while anything is missing
 * ({@link Proposal.missing}).
 */
export function proposalOf<Signal extends string>(
  signal: Signal,
  readingOf: (load: BrokerLoad) => number | undefined,
  input: ProposalInput,
): Proposal<Signal> {
  const { loads, inFlight, target, tolerance, nowMs, warmUpMs } = input;
  const current = loads.length + inFlight;
  let sum = 0;
  let measured = 0;
  let missing = 0;
  let cold = inFlight;
  for (const load of loads) {
    const reading = readingOf(load);
    const isCold = nowMs - load.activeSinceMs < warmUpMs;
    if (isCold) cold++;
    else if (isReading(reading)) {
      sum += reading;
      measured++;
    } else missing++;
  }
  const found = { signal, target, missing };
  if (measured === 0) return { ...found, value: undefined, brokers: undefined };
  const value = sum / measured;
  const ratio = value / target;
  const stay = { ...found, value, brokers: current };
  if (Math.abs(1 - ratio) <= tolerance) return stay;
  if (ratio > 1) {
    const tempered = sum / (measured + missing + cold) / target;
    if (tempered <= 1 + tolerance) return stay;
    return { ...found, value, brokers: Math.max(current, ceil(tempered * current)) };
  }
  const tempered = (sum + missing * target) / (measured + missing) / target;
  if (tempered >= 1 - tolerance) return stay;
  // Brokers that are still warming up are not counted, because they carry none of the measured load.
  return { ...found, value, brokers: Math.min(current, Math.max(1, ceil(tempered * (measured + missing)))) };
}

/** Proposes one more broker while the slowest exceeds the target. Latency is not proportional to load, so no ratio is used. */
export function latencyProposalOf({
  loads,
  inFlight,
  target,
}: Pick<ProposalInput, "loads" | "inFlight" | "target">): Proposal {
  const readings = loads.map(({ ackP95Ms }) => ackP95Ms).filter(isReading);
  const found = { signal: "ackP95Ms", target, missing: loads.length - readings.length } as const;
  if (readings.length === 0) return { ...found, value: undefined, brokers: undefined };
  const value = Math.max(...readings);
  // Propose nothing while a broker is being created, because it may bring the latency down.
  const brokers = value > target && inFlight === 0 ? loads.length + 1 : undefined;
  return { ...found, value, brokers };
}

/** Rounds up, ignoring floating-point errors: 3 × 0.7 / 0.7 is three brokers. */
function ceil(brokers: number): number {
  return Math.ceil(brokers - 1e-9);
}
