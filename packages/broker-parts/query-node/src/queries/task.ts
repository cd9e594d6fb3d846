import type { QueryNotes, QueryOptions, QueryRange, SeriesSource, SeriesValues } from "@mon/promql";
import { runBytes } from "@mon/promql/internal";
import type { SeriesSubset } from "@mon/store";

export interface PromqlInput {
  readonly query: string;
  /** The timestamp of an instant query, or the steps of a range query. */
  readonly at: number | QueryRange;
}

/** The part of a split query that one worker evaluates. */
export interface PartInput extends PromqlInput {
  readonly lookBackMs?: number | undefined;
  /** The shard of the instances that the part reads; by default all. */
  readonly shard?: SeriesSubset["shard"];
}

export interface PartResult extends QueryNotes {
  readonly series: readonly SeriesValues[];
}

/** What a task gets from the thread that runs it. */
export interface TaskContext {
  readonly source: SeriesSource;
  readonly options: Required<Pick<QueryOptions, "signal" | "breathe" | "memory" | "samplesMax">>;
  /** The series of a cached result, which the task continues. */
  readonly cached: readonly SeriesValues[];
  /** Each evaluates a part on another thread, or on this one. It is empty unless the task may be split. */
  readonly workers: readonly ((part: PartInput) => Promise<PartResult>)[];
}

/** The result of a task. Each field crosses threads in the way that is cheapest for it. */
export interface TaskResult<Value> {
  /** Must survive structured cloning. */
  readonly value: Value;
  readonly series?: readonly SeriesValues[] | undefined;
  /** The body of a response. It is generated as the client reads it. */
  readonly body?: Iterable<Uint8Array> | undefined;
}

/** Returns the approximate memory of a result, in bytes. Each series has its labels with their key, and two typed arrays. */
export function resultBytes(series: readonly SeriesValues[]): number {
  const seriesBytes = 1_024;
  let bytes = seriesBytes;
  for (const { timestampsMs, histograms } of series)
    bytes += seriesBytes + 16 * timestampsMs.length + runBytes(histograms);
  return bytes;
}
