import type { TemplateName } from "./corpus.ts";

/**
 * How a server acknowledges a batch. On a gRPC stream, `outcome` must confirm that everything was synced to disk, and
 * `outcome-process` that it reached another process. `sequence` is only the batch's number, and `empty` is an empty message,
 * in the order of the batches.
 */
export type AckForm = "outcome" | "outcome-process" | "sequence" | "empty";

/** The concurrency of a load. */
export interface Shape {
  readonly connections: number;
  /** Streams on each connection. */
  readonly streams: number;
  /** The maximum number of unacknowledged batches on each stream. */
  readonly window: number;
}

/** A closed-loop load: it keeps all windows full, and sends as fast as responses arrive. */
export interface ClosedLoad {
  readonly kind: "closed";
  readonly warmMs: number;
  readonly measureMs: number;
}

/** An open-loop load: it sends at a fixed rate, regardless of responses. */
export interface OpenLoad {
  readonly kind: "open";
  readonly batchesPerSecond: number;
  readonly warmMs: number;
  readonly measureMs: number;
}

/** A closed-loop load of a fixed number of batches. */
export interface FixedLoad {
  readonly kind: "fixed";
  readonly batches: number;
}

/** One load on one server. */
export interface LoadJob {
  readonly port: number;
  /** The server's process, whose CPU time is measured. */
  readonly serverPid: number;
  readonly ack: AckForm;
  readonly corpus: TemplateName;
  /** How many hosts report, or the numbers of those that do. */
  readonly hosts: number | readonly number[];
  /** Reports in a batch. */
  readonly reports: number;
  readonly shape: Shape;
  readonly load: ClosedLoad | OpenLoad | FixedLoad;
  /**
   * Timestamps for a closed or fixed load to use instead of the real time. They advance by `stepMs` with each pass over the
   * hosts.
   */
  readonly history?: { readonly startMs: number; readonly stepMs: number };
}

/** Latencies from the time that a batch was due to its response, in milliseconds. */
export interface LatencySummary {
  readonly count: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
  /** How late the client sent its batches. This is included in the latencies, but is not caused by the server. */
  readonly sendDelayP99Ms: number;
}

/** The result of the measured part of a load. */
export interface LoadResult {
  /** The reports that were acknowledged correctly. */
  readonly reports: number;
  /** The reports that were not acknowledged correctly. */
  readonly reportsFailed: number;
  readonly seconds: number;
  readonly serverCpuSeconds: number;
  readonly clientCpuSeconds: number;
  /** The start and end on the machine's monotonic clock, in microseconds. */
  readonly startUs: number;
  readonly endUs: number;
  /** Set only for an open-loop load. */
  readonly latency?: LatencySummary;
}

/** The result of a load, with a total that includes the warm-up. */
export interface LoadOutcome extends LoadResult {
  /** The reports that were acknowledged correctly during the whole load. */
  readonly reportsTaken: number;
}
