import type { PackOutcome, PackRequest } from "../chunks/packing.ts";
import type { JobResult, SegmentJob } from "../merge/jobs.ts";
import type { ClosedGeneration, RecordBatch } from "../write/generation-records.ts";

/** Messages to the worker. `flush` sends a generation; `next` asks for a batch, until the answer is `flushed`. */
export type WorkerRequest =
  | { readonly kind: "flush"; readonly generation: ClosedGeneration }
  | { readonly kind: "next" }
  | { readonly kind: "pack"; readonly request: PackRequest }
  | { readonly kind: "job"; readonly job: SegmentJob }
  | { readonly kind: "end" };

/** What it answers: one for each request, but none to `end`. */
export type WorkerAnswer =
  | { readonly kind: "batch"; readonly batch: RecordBatch }
  /** There are no more batches; so many fragments were in them. */
  | { readonly kind: "flushed"; readonly fragments: number }
  | { readonly kind: "outcome"; readonly outcome: PackOutcome }
  | { readonly kind: "done"; readonly result: JobResult }
  | { readonly kind: "failed"; readonly reason: string };
