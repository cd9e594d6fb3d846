import type { ReportLedger } from "../redis/report-ledger.ts";
import type { Brokers } from "./brokers.ts";

/** What a scenario works with. */
export interface FaultContext {
  readonly brokers: Brokers;
  /** The initial members, and two more brokers that may join. */
  readonly members: readonly string[];
  readonly joiners: readonly [string, string];
  readonly ledger: ReportLedger;
  readonly log: (line: string) => void;
  readonly random: () => number;
  /** Counts an injected fault by name. */
  readonly note: (what: string) => void;
  /** Waits until every host has had a new report acknowledged, and records how long that took. */
  readonly writable: (what: string) => Promise<void>;
  /** Reports a violation. */
  readonly alarm: (text: string) => void;
}

/** A sequence of faults to inject into a cluster. */
export interface Scenario {
  /** Whether the scenario moves data between brokers. Such scenarios are skipped when brokers share a store. */
  readonly movesData?: boolean;
  readonly needsProxies?: boolean;
  readonly needsFaultyDisks?: boolean;
  readonly needsSmallDisks?: boolean;
  /** How many reports each host sends at a time. Default 1. */
  readonly burst?: number;
  /** The minimum number of acknowledged reports before the round ends. */
  readonly reportsMin?: number;
  /** Additional `--set` values for all brokers. */
  readonly set?: readonly string[];
  /** Injects the faults. Afterwards the cluster has its original members again. */
  readonly run: (context: FaultContext) => Promise<void>;
}
