import { assertOptionNames } from "@mon/base/internal";

/** Targets and limits of an autoscaler. All fields have defaults, see `defaultScalingOptions`. */
export interface ScalingOptions {
  /** The minimum number of brokers. Default 3. Removals also stop at the replication factor and the number of voters. */
  readonly minBrokers: number;
  /** The maximum number of brokers. Default 9. */
  readonly maxBrokers: number;
  /** The target CPU utilization of a broker. Default 0.7. A lower value wastes machines, and a higher one raises latency. */
  readonly targetCpu: number;
  /** The target memory utilization of a broker. Default 0.75. */
  readonly targetMemory: number;
  /** The target number of agent connections for each broker. Default 5,000. */
  readonly targetConnections: number;
  /**
   * The targets of your own signals, by name, for the mean of `BrokerLoad.custom`. Default none. For a figure of the whole pool, such
   * as the length of a queue, each instance reports that figure divided by the number of instances.
   */
  readonly customTargets?: Readonly<Record<string, number>>;
  /** One broker is added when the 95th percentile of ack latency exceeds this. Default 200 ms. It never causes a removal. */
  readonly ackP95MsMax: number;
  /** How far a signal may deviate from its target without causing a change, as a fraction of the target. Default 0.1. */
  readonly tolerance: number;
  /**
   * How long a new broker needs to take on its load. Default 120,000 ms. Until then, the autoscaler assumes a load of zero for
   * it when deciding whether to add brokers, and leaves it out of the mean when deciding whether to remove one.
   */
  readonly warmUpMs: number;
  /** How long more brokers have to be needed before some are added. Default 30,000 ms. */
  readonly outWindowMs: number;
  /** How long fewer brokers have to be enough before one is removed. Default 300,000 ms. */
  readonly inWindowMs: number;
  /** The number of brokers that may be added within {@link outPeriodMs}. Default 2. */
  readonly outStepBrokers: number;
  /** The same limit as a fraction of the current brokers. The larger of the two applies. Default 0.5. */
  readonly outStepShare: number;
  /** The period to which {@link outStepBrokers} applies. Default 60,000 ms. */
  readonly outPeriodMs: number;
  /** The minimum time between two removals. Default 300,000 ms. */
  readonly inPeriodMs: number;
  /** How long after an addition no broker is removed. Default 600,000 ms. */
  readonly inAfterOutMs: number;
}

const defaultScalingOptions: ScalingOptions = Object.freeze({
  minBrokers: 3,
  maxBrokers: 9,
  targetCpu: 0.7,
  targetMemory: 0.75,
  targetConnections: 5_000,
  ackP95MsMax: 200,
  tolerance: 0.1,
  warmUpMs: 120_000,
  outWindowMs: 30_000,
  inWindowMs: 300_000,
  outStepBrokers: 2,
  outStepShare: 0.5,
  outPeriodMs: 60_000,
  inPeriodMs: 300_000,
  inAfterOutMs: 600_000,
});

const day = 86_400_000;

export const scalingOptionNames: readonly string[] = [...Object.keys(defaultScalingOptions), "customTargets"];

type NumericOption = Exclude<keyof ScalingOptions, "customTargets">;

const ranges: Readonly<Record<NumericOption, readonly [min: number, max: number]>> = {
  minBrokers: [1, 1_000],
  maxBrokers: [1, 1_000],
  targetCpu: [0.05, 1],
  targetMemory: [0.05, 1],
  targetConnections: [1, 1_000_000],
  ackP95MsMax: [1, 600_000],
  tolerance: [0, 0.5],
  warmUpMs: [0, day],
  outWindowMs: [0, day],
  inWindowMs: [0, day],
  outStepBrokers: [1, 1_000],
  outStepShare: [0, 10],
  outPeriodMs: [0, day],
  inPeriodMs: [0, day],
  inAfterOutMs: [0, day],
};

/** Adds the defaults. @throws {RangeError} naming the option that is out of range, with its value */
export function resolveScalingOptions(options: Partial<ScalingOptions> = {}): ScalingOptions {
  assertOptionNames("Autoscaler", options, scalingOptionNames);
  const resolved = { ...defaultScalingOptions, ...options };
  for (const [name, [min, max]] of Object.entries(ranges)) {
    // Object.entries types the names as string.
    const value = resolved[name as NumericOption];
    if (value >= min && value <= max) continue;
    throw new RangeError(`expected ${name} from ${min} to ${max}, got ${value}`);
  }
  for (const [name, target] of Object.entries(resolved.customTargets ?? {}))
    if (!(Number.isFinite(target) && target > 0))
      throw new RangeError(`expected customTargets.${name} to be above 0, got ${target}`);
  if (resolved.minBrokers > resolved.maxBrokers) {
    const { minBrokers, maxBrokers } = resolved;
    throw new RangeError(`expected minBrokers to be at most maxBrokers, ${maxBrokers}, got ${minBrokers}`);
  }
  return resolved;
}
