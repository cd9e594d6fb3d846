import { setImmediate as nextTurn } from "node:timers/promises";
import { memoryOf } from "../chunks/joined-records.ts";
import type { Generation } from "../head/generation.ts";
import { placeNumbers } from "../journal/written-fragment.ts";
import type { ConvertJob, JobResult, SegmentJob } from "../merge/jobs.ts";
import type { MergeJob } from "../merge/merge-segments.ts";
import type { SegmentOutput } from "../segments/segment-builder.ts";
import type { ClosedGeneration, RecordBatch } from "../write/generation-records.ts";
import { ChunkThread, makerFailure } from "./chunk-thread.ts";

/**
 * The two worker threads of one store or several. One flushes generations, one after another, because writers may wait for it. The
 * other merges and converts in the background. Each is started by a request, and ends when it is idle. When it dies the request fails,
 * and the next one starts another.
 */
export class ChunkMaker {
  readonly #flushing = new ChunkThread({ isBackground: false });
  readonly #merging = new ChunkThread({ isBackground: true });

  /**
   * Turns a generation into chunks, for a directory of format 2.
   *
   * @throws {StoreError} STORE_UNAVAILABLE when the worker cannot start, or dies
   */
  async *recordsOf(generation: Generation, wallMs: number): AsyncGenerator<RecordBatch> {
    const { closed, memory } = await closedOf(generation, wallMs);
    const answer = await this.#flushing.ask({ kind: "chunks", generation: closed }, memory);
    if (answer.kind !== "chunks") throw makerFailure(`unexpected response of the kind ${answer.kind}`);
    yield* answer.batches;
  }

  /** Writes a generation to segments. @throws {StoreError} STORE_UNAVAILABLE */
  async flushToSegments(generation: Generation, wallMs: number, output: SegmentOutput): Promise<JobResult> {
    const { closed, memory } = await closedOf(generation, wallMs);
    return await run(this.#flushing, { kind: "flush", output, generation: closed }, memory);
  }

  /** Merges segments, or converts chunks, in the background thread. @throws {StoreError} STORE_UNAVAILABLE */
  rewrite(job: MergeJob | ConvertJob): Promise<JobResult> {
    return run(this.#merging, job, job.kind === "convert" ? memoryOf(job.records) : []);
  }

  /** Waits for running work and ends the threads. Idempotent. */
  async close(): Promise<void> {
    await Promise.all([this.#flushing.close(), this.#merging.close()]);
  }
}

async function run(thread: ChunkThread, job: SegmentJob, memory: ArrayBuffer[]): Promise<JobResult> {
  const answer = await thread.ask({ kind: "job", job }, memory);
  if (answer.kind !== "done") throw makerFailure(`unexpected response of the kind ${answer.kind}`);
  return answer.result;
}

/** Copies what a worker needs of a generation. @returns it with the memory that can be transferred */
async function closedOf(
  generation: Generation,
  wallMs: number,
): Promise<{ closed: ClosedGeneration; memory: ArrayBuffer[] }> {
  const { count, hosts } = generation;
  // Each copy of a few megabytes takes milliseconds, so there are pauses between them.
  const timestampsMs = generation.timestampsMs.slice(0, count);
  await nextTurn();
  const places = generation.places.slice(0, placeNumbers * count);
  await nextTurn();
  const previous = generation.previous.slice(0, count);
  const layouts = generation.layouts.slice(0, count);
  await nextTurn();
  const closed = {
    buffers: generation.buffers.map(({ bytes }) => bytes),
    starts: generation.starts,
    timestampsMs,
    places,
    previous,
    layouts,
    hostIds: [...hosts.keys()].join("\n"),
    lasts: Int32Array.from(hosts.values(), ({ last }) => last),
    wallMs,
  };
  const memory = [timestampsMs, places, previous, layouts, closed.lasts].map(({ buffer }) => buffer);
  return { closed, memory };
}
