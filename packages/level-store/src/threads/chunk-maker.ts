import { setImmediate as nextTurn } from "node:timers/promises";
import { memoryOf } from "../chunks/joined-records.ts";
import type { PackOutcome, PackRequest } from "../chunks/packing.ts";
import type { Generation } from "../head/generation.ts";
import { placeNumbers } from "../journal/written-fragment.ts";
import type { ConvertJob, JobResult, SegmentJob } from "../merge/jobs.ts";
import type { MergeJob } from "../merge/merge-segments.ts";
import type { SegmentOutput } from "../segments/segment-builder.ts";
import type { ClosedGeneration, RecordBatch } from "../write/generation-records.ts";
import { ChunkThread, makerFailure } from "./chunk-thread.ts";
import type { WorkerAnswer } from "./worker-messages.ts";

/**
 * Makes chunks in worker threads, for one store or several: one turns generations into chunks, one request after another,
 * because writers may wait for it; the other packs, in the background. Each is started with its first request; when it
 * dies the request fails, and the next one starts another.
 */
export class ChunkMaker {
  readonly #flushing = new ChunkThread({ isBackground: false });
  readonly #packing = new ChunkThread({ isBackground: true });

  /**
   * Turns a generation into chunks. Batches come as they are asked for, the next being made while one is written.
   *
   * @throws {StoreError} STORE_UNAVAILABLE when the worker cannot start, or dies
   */
  async *recordsOf(generation: Generation, wallMs: number): AsyncGenerator<RecordBatch> {
    const release = await this.#flushing.acquire();
    let next: Promise<WorkerAnswer> | undefined;
    try {
      const { count } = generation;
      const { closed, memory } = await closedOf(generation, wallMs);
      next = this.#flushing.ask({ kind: "flush", generation: closed }, memory);
      for (;;) {
        const answer: WorkerAnswer = await next;
        next = undefined;
        if (answer.kind === "flushed") {
          if (answer.fragments === count) return;
          throw makerFailure(`${answer.fragments} reports instead of ${count}`);
        }
        if (answer.kind !== "batch") throw makerFailure(`an answer of the kind ${answer.kind}`);
        next = this.#flushing.ask({ kind: "next" });
        // A consumer that stops early does not handle it.
        next.catch(() => {});
        yield answer.batch;
      }
    } finally {
      // What the worker has yet to say of this generation must not be taken for an answer to the next request.
      await next?.catch(() => {});
      release();
    }
  }

  /** @deprecated Use {@link ChunkMaker.recordsOf}. */
  settle(generation: Generation, wallMs: number): AsyncGenerator<RecordBatch> {
    return this.recordsOf(generation, wallMs);
  }

  /**
   * Folds the chunks of a partition into one.
   *
   * @param request - the memory of its records goes with it
   * @throws {StoreError} STORE_UNAVAILABLE when the worker cannot start, or dies
   */
  async pack(request: PackRequest): Promise<PackOutcome> {
    const release = await this.#packing.acquire();
    try {
      const answer = await this.#packing.ask({ kind: "pack", request }, memoryOf(request.records));
      if (answer.kind !== "outcome") throw makerFailure(`an answer of the kind ${answer.kind}`);
      return answer.outcome;
    } finally {
      release();
    }
  }

  /** Writes a generation to segments. @throws {StoreError} STORE_UNAVAILABLE */
  async flushToSegments(generation: Generation, wallMs: number, output: SegmentOutput): Promise<JobResult> {
    const { closed, memory } = await closedOf(generation, wallMs);
    return await run(this.#flushing, { kind: "flush", output, generation: closed }, memory);
  }

  /** Merges segments, or converts chunks, in the background thread. @throws {StoreError} STORE_UNAVAILABLE */
  rewrite(job: MergeJob | ConvertJob): Promise<JobResult> {
    return run(this.#packing, job, job.kind === "convert" ? memoryOf(job.records) : []);
  }

  /** Waits for what is under way and ends the threads. Idempotent. */
  async close(): Promise<void> {
    await Promise.all([this.#flushing.close(), this.#packing.close()]);
  }
}

async function run(thread: ChunkThread, job: SegmentJob, memory: ArrayBuffer[]): Promise<JobResult> {
  const release = await thread.acquire();
  try {
    const answer = await thread.ask({ kind: "job", job }, memory);
    if (answer.kind !== "done") throw makerFailure(`an answer of the kind ${answer.kind}`);
    return answer.result;
  } finally {
    release();
  }
}

/** Copies what a worker needs of a generation. @returns it with the memory that can be transferred */
async function closedOf(
  generation: Generation,
  wallMs: number,
): Promise<{ closed: ClosedGeneration; memory: ArrayBuffer[] }> {
  const { count, hosts } = generation;
  // Copies of some megabytes take milliseconds each.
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
