/** The calls between the main thread and a query worker. */

import type { SelectRequest } from "@mon/promql";
import type { QueryNotes, QueryPart } from "@mon/promql/internal";
import type { SnapshotRequest } from "@mon/store/internal";
import type { PackedSeries } from "./packed-series.ts";
import type { MeterState } from "./query-meter.ts";
import type { WorkerInput } from "./task.ts";
import type { Task } from "./tasks.ts";

export interface TaskRequest extends Omit<Task, "cached"> {
  readonly taskId: number;
  readonly cached: PackedSeries | undefined;
  readonly meter: MeterState;
  readonly samplesMax: number;
  /** The number of workers over which the task may be split, including this one. It is 0 for a task that must not be split. */
  readonly workers: number;
  /** The task is one of this many parts of a query. */
  readonly parts: number;
  /** Whether the task may call `divide`. */
  readonly isDivisible: boolean;
}

export interface TaskResponse {
  readonly value: unknown;
  readonly series: PackedSeries | undefined;
  readonly body: BodyPart;
  /** Describes what could not be read from snapshots. */
  readonly missing: readonly string[];
}

export interface BodyPart {
  readonly pieces: readonly Uint8Array[];
  readonly hasMore: boolean;
}

/** The calls that a worker serves. */
export interface WorkerCalls {
  /** Returns as soon as the worker has loaded its code. */
  ping(nothing: undefined): void;
  run(request: TaskRequest): TaskResponse;
  continueBody(taskId: number): BodyPart;
  /** Cancels a task, or drops the rest of its body. */
  cancel(taskId: number): void;
}

/** Identifies the read of one selector. */
export interface ReadId {
  readonly taskId: number;
  readonly readId: number;
}

export interface OpenRead extends ReadId {
  readonly request: Omit<SelectRequest, "signal" | "memory" | "warn"> &
    Pick<SnapshotRequest, "instanceShard">;
}

export interface Batch {
  /** The warnings of the source since the previous batch. */
  readonly warnings: readonly string[];
  readonly series: PackedSeries;
  readonly hasMore: boolean;
}

export type PackedPart = QueryNotes & { readonly series: PackedSeries };

/** The calls that the main thread serves. */
export interface MainCalls {
  /** Returns a snapshot from which the worker reads the series itself, or else their first batch. */
  openRead(
    read: OpenRead,
  ): { readonly snapshot: unknown; readonly hostIds: readonly string[] | undefined } | Batch;
  continueRead(read: ReadId): Batch;
  closeRead(read: ReadId & { readonly damage: readonly string[] }): void;
  /** Evaluates a part of a task on one of its workers. */
  runPart(part: {
    readonly taskId: number;
    readonly worker: number;
    readonly input: WorkerInput;
  }): PackedPart;
  /** Evaluates an expression on the brokers that have its series, if that is possible. */
  divide(call: {
    readonly taskId: number;
    readonly part: QueryPart;
    readonly reads: readonly SelectRequest[];
  }): PackedPart | undefined;
  becameLong(taskId: number): void;
}
