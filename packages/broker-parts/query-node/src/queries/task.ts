import type { QueryOptions, QueryRange, SeriesValues } from "@mon/promql";
import type { DividedSource, PartResult, QueryPart } from "@mon/promql/internal";
import { runBytes } from "@mon/promql/internal";
import type { SeriesSubset } from "@mon/store/internal";

export interface PromqlInput {
  readonly query: string;
  /** The timestamp of an instant query, or the steps of a range query. */
  readonly at: number | QueryRange;
}

export interface SeriesInput extends PromqlInput, Pick<QueryOptions, "parsed"> {
  readonly lookBackMs?: number | undefined;
}

/** An expression of a query, for some of the instances. */
export interface PartInput {
  readonly part: QueryPart;
  /** The instances of this broker's share, and the start of its samples; by default all. */
  readonly instances?: readonly string[];
  readonly keptFromMs?: number | undefined;
  /** The shard of those instances that one worker reads; by default all. */
  readonly shard?: SeriesSubset["shard"];
}

/** What one worker of a split query evaluates: some of its steps, or some of its instances. */
export type WorkerInput = SeriesInput | PartInput;

/** What a task gets from the thread that runs it. */
export interface TaskContext {
  readonly source: DividedSource;
  readonly options: Required<Pick<QueryOptions, "signal" | "breathe" | "memory" | "samplesMax">>;
  /** The series of a cached result, which the task continues. */
  readonly cached: readonly SeriesValues[];
  /** Each evaluates a part on another thread, or on this one. It is empty unless the task may be split. */
  readonly workers: readonly ((input: WorkerInput) => Promise<PartResult>)[];
}

/** The result of a task. Each field crosses threads in the way that is cheapest for it. */
export interface TaskResult<Value> {
  /** Must survive structured cloning. */
  readonly value: Value;
  readonly series?: readonly SeriesValues[] | undefined;
  /** The body of a response. It is generated as the client reads it. */
  readonly body?: Iterable<Uint8Array> | undefined;
}

/** Returns the approximate memory of a result, in bytes. Each series has two typed arrays, and its labels with their key. */
export function resultBytes(series: readonly SeriesValues[]): number {
  const seriesBytes = 384;
  let bytes = 1_024;
  for (const { labels, timestampsMs, histograms } of series)
    bytes += seriesBytes + Math.ceil(1.5 * labels.byteSize) + 16 * timestampsMs.length + runBytes(histograms);
  return bytes;
}
