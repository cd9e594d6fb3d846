import type { JobResult, SegmentJob } from "../merge/jobs.ts";
import type { ClosedGeneration, RecordBatch } from "../write/generation-records.ts";

/** Messages to the worker. */
export type WorkerRequest =
  | { readonly kind: "job"; readonly job: SegmentJob }
  | { readonly kind: "chunks"; readonly generation: ClosedGeneration }
  | { readonly kind: "end" };

/** Messages from the worker: one response for each request except `end`. */
export type WorkerAnswer =
  | { readonly kind: "done"; readonly result: JobResult }
  | { readonly kind: "chunks"; readonly batches: readonly RecordBatch[] }
  | { readonly kind: "failed"; readonly reason: string };
