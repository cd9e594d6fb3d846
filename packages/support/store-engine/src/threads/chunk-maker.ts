import { memoryOf } from "../chunks/joined-records.ts";
import { closedOf } from "../head/closed-generation.ts";
import type { Generation } from "../head/generation.ts";
import type { ConvertJob, JobResult } from "../merge/jobs.ts";
import type { MergeJob } from "../merge/merge-segments.ts";
import type { SegmentOutput } from "../segments/segment-builder.ts";
import { SegmentThread } from "./segment-thread.ts";

/**
 * The two worker threads of one store or several. One flushes generations, one after another, because writers may wait for it. The
 * other merges and converts in the background. Each is started by a request, and ends when it is idle. When it dies the request fails,
 * and the next one starts another.
 */
export class ChunkMaker {
  readonly #flushing = new SegmentThread({ isBackground: false });
  readonly #merging = new SegmentThread({ isBackground: true });

  /** Writes a generation to segments. @throws {StoreError} STORE_UNAVAILABLE */
  async flushToSegments(generation: Generation, output: SegmentOutput): Promise<JobResult> {
    const { closed, memory } = await closedOf(generation);
    return await this.#flushing.run({ kind: "flush", output, generation: closed }, memory);
  }

  /** Merges segments, or converts chunks, in the background thread. @throws {StoreError} STORE_UNAVAILABLE */
  rewrite(job: MergeJob | ConvertJob): Promise<JobResult> {
    return this.#merging.run(job, job.kind === "convert" ? memoryOf(job.records) : []);
  }

  /** Waits for running work and ends the threads. Idempotent. */
  async close(): Promise<void> {
    await Promise.all([this.#flushing.close(), this.#merging.close()]);
  }
}
