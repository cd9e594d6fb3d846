import type { Clock } from "@mon/base/internal";
import type { QueryRange } from "@mon/promql";
import type { QuerySource } from "@mon/query";
import type { QueryRunner } from "@mon/query-node";
import type { ConcurrencyLimiter, WatchHub } from "@mon/rpc";
import type { Liveness } from "./liveness.ts";

/** Dependencies shared by all kinds of queries. */
export interface QueryDeps {
  readonly source: QuerySource;
  readonly liveness: Liveness;
  /** The host watch, which also knows the heartbeats that other brokers received. */
  readonly watch: {
    activityOf(
      hostIds: readonly string[],
    ): Promise<ReadonlyMap<string, { readonly lastHeartbeatMs?: number | undefined }>>;
  };
  readonly watchHub: Pick<WatchHub, "watch">;
  readonly clock: Clock;
  /** What is wrong with the clock, if anything: the newest data may then be missing in answers. */
  readonly clockProblem: () => string | undefined;
  /** Limits concurrent queries. */
  readonly limiter: ConcurrencyLimiter;
  /** Admits and evaluates queries. By default they run on the main thread. */
  readonly runner?: QueryRunner;
  /** Returns how far a replica may lag for PromQL range queries to read it. By default, and with 0, they read primaries. */
  readonly replicaLagMsMax?: () => number;
  /** Returns warnings about the gaps in the recorded series that a valid PromQL query reads. Default: none. */
  readonly gapWarnings?: (
    query: string,
    at: number | QueryRange,
    signal: AbortSignal,
  ) => Promise<readonly string[]>;
  readonly samplesMax: number;
  readonly timeoutMs: number;
  /** Aborted when the broker stops. */
  readonly draining: AbortSignal;
}
