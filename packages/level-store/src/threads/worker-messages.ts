import type { JobResult, SegmentJob } from "../merge/jobs.ts";
import type { ClosedGeneration, RecordBatch } from "../write/generation-records.ts";

/** Messages to the worker. */
export type WorkerRequest =
  | { readonly kind: "job"; readonly job: SegmentJob }
  | { readonly kind: "chunks"; readonly generation: ClosedGeneration }
  | { readonly kind: "end" };

/** What it answers: one for each request, but none to `end`. */
export type WorkerAnswer =
  | { readonly kind: "done"; readonly result: JobResult }
  | { readonly kind: "chunks"; readonly batches: readonly RecordBatch[] }
  | { readonly kind: "failed"; readonly reason: string };
