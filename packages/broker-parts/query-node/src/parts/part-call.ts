import type { PartResult, QueryPart } from "@mon/promql/internal";
import type { HostShare, MemoryAccount } from "@mon/store/internal";

/** Asks a broker to evaluate a part of a query for its share of the hosts. */
export interface PartCall {
  readonly part: QueryPart;
  readonly share: HostShare;
  readonly isRule: boolean;
  readonly timeoutMs: number;
  /** How far a replica may lag to be read. By default, and with 0, only primaries are read. */
  readonly replicaLagMsMax?: number | undefined;
  readonly signal: AbortSignal;
  /** Called when the part has turned out to be long. */
  readonly onLong: () => void;
}

export interface EvaluatedPart extends PartResult {
  readonly samplesRead: number;
  /** The CPU time that the part took. */
  readonly cpuMs: number;
  /** An upper bound on the lag of the replicas that were read. */
  readonly lagMs?: number;
}

/**
 * `divided`: the brokers evaluated their shares. `undivided`: the hosts could not be assigned to brokers. `discarded`: a broker failed,
 * and the expression was evaluated again without division.
 */
export type DivisionOutcome = "divided" | "undivided" | "discarded";

/** The brokers among which a query can be divided. */
export interface PartBrokers {
  /** Evaluates a part on the broker of its share. It rejects unless the result is complete. @param memory - is charged for the result */
  evaluate(call: PartCall, memory: Pick<MemoryAccount, "hold">): Promise<EvaluatedPart>;
  record(outcome: DivisionOutcome, error?: unknown): void;
}
