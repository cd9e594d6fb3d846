/** The load that a broker reports, averaged over the last minute. An absent value is unknown, not zero. */
export interface BrokerLoad {
  readonly nodeId: string;
  /** When the broker became active, in milliseconds since the Unix epoch. */
  readonly activeSinceMs: number;
  /** CPU utilization, from 0 to 1. */
  readonly cpu?: number | undefined;
  /** Memory utilization, from 0 to 1. */
  readonly memory?: number | undefined;
  readonly agentConnections?: number | undefined;
  /** 95th percentile of the time from a report's arrival to its ack, in milliseconds. */
  readonly ackP95Ms?: number | undefined;
  /** Your own signals, by the names in `customTargets`. */
  readonly custom?: Readonly<Record<string, number | undefined>> | undefined;
}

/** Signals that are averaged over brokers. */
export type LoadSignal = "cpu" | "memory" | "agentConnections";

/** Whether a value is valid: finite and not negative. */
export function isReading(value: number | undefined): value is number {
  return value !== undefined && Number.isFinite(value) && value >= 0;
}
