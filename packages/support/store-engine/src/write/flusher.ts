import { setImmediate as nextTurn } from "node:timers/promises";
import { Backoff } from "@mon/base/internal";
import { StoreError } from "@mon/store";
import type { Generation } from "../head/generation.ts";
import { type HostWriterDeps, writeHosts } from "../hosts/host-writer.ts";
import type { BufferPool } from "../journal/buffer-pool.ts";
import type { HighWaterFile } from "../journal/high-water.ts";
import type { Journals } from "../journal/journals.ts";
import type { Merger } from "../merge/merger.ts";
import type { Resumption } from "../retirement/resumption.ts";
import type { Retirer } from "../retirement/retirer.ts";
import type { SegmentInfo } from "../segments/format.ts";

export interface FlusherDeps extends HostWriterDeps {
  readonly files: Journals;
  readonly highWater: HighWaterFile;
  readonly merger: Merger;
  readonly resumption: Pick<Resumption, "check">;
  readonly retirer: Pick<Retirer, "retire">;
  readonly buffers: BufferPool;
  /** Resolves when a generation may be flushed. A failure counts as one of the flush. */
  readonly beforeFlush: (generation: Generation) => Promise<void>;
  /** All records of the journal up to this sequence are flushed already. */
  readonly flushedSequence: number;
  /** Replaces the flush in a shared store. It calls `drop` when the segments are listed. */
  readonly flushShared: ((generation: Generation, drop: () => void) => Promise<void>) | undefined;
  readonly now: () => number;
  /** Runs a task exclusively with all other maintenance tasks. */
  readonly exclusively: <T>(task: () => Promise<T>) => Promise<T>;
  readonly wait: (ms: number, signal: AbortSignal) => Promise<void>;
  /** Called after an attempt that failed and will be repeated. */
  readonly onRetry: (error: unknown) => void;
  readonly retryDelayMsMin: number;
  readonly retryDelayMsMax: number;
}

/** Hosts looked through in one turn of the event loop. */
const hostsPerTurn = 1_000;

/**
 * Flushes closed generations from the journal to segments, one at a time, oldest first. A generation stays
 * in the head until its samples and the new position are durable; then its file is reused. After a crash before that, the journal is
 * still there and is flushed again. Reads fold the repeated samples (R4).
 */
export class Flusher {
  readonly #deps: FlusherDeps;
  readonly #stop = new AbortController();
  #running: Promise<void> | undefined;
  #failure: unknown;
  #progress = Promise.withResolvers<void>();

  #flushedSequence: number;

  constructor(deps: FlusherDeps) {
    this.#deps = deps;
    this.#flushedSequence = deps.flushedSequence;
  }

  /** All records of the journal up to this sequence are flushed. */
  get flushedSequence(): number {
    return this.#flushedSequence;
  }

  /** Why the last attempt failed; undefined when it did not. */
  get failure(): unknown {
    return this.#failure;
  }

  /** Starts flushing if there is a closed generation. */
  begin(): void {
    if (this.#deps.journal.head.closed === undefined) return;
    this.#running ??= this.#run();
  }

  /** Resolves when the next flush has succeeded or failed, or the flusher has stopped. */
  progress(): Promise<void> {
    return this.#progress.promise;
  }

  /**
   * Waits until closed generations are flushed.
   *
   * @param last - the last of them; by default all that are closed now
   * @throws {StoreError} STORE_UNAVAILABLE when that fails
   */
  async flushClosed(
    last: Generation | undefined = this.#deps.journal.head.generations.at(-2),
  ): Promise<void> {
    for (;;) {
      if (this.#stop.signal.aborted) throw notOpen();
      this.begin();
      if (last === undefined || !this.#deps.journal.head.generations.includes(last)) return;
      await this.progress();
      if (this.#failure === undefined) continue;
      throw new StoreError("STORE_UNAVAILABLE", "the journal could not be flushed", {
        cause: this.#failure,
      });
    }
  }

  async #run(): Promise<void> {
    const { journal, batches, wait, retryDelayMsMin, retryDelayMsMax, onRetry } = this.#deps;
    const { signal } = this.#stop;
    const backoff = new Backoff({ msMin: retryDelayMsMin, msMax: retryDelayMsMax });
    while (!signal.aborted && journal.head.closed !== undefined) {
      const generation = journal.head.closed;
      try {
        await this.#deps.merger.waitForBacklog();
        await this.#deps.beforeFlush(generation);
        await (this.#flushShared(generation) ?? this.#flush(generation));
        this.#failure = undefined;
        backoff.reset();
        this.#notifyProgress();
      } catch (error) {
        this.#failure = error;
        this.#notifyProgress();
        // The failure of the disk was reported already; the directory will be reopened.
        if (signal.aborted || journal.failure !== undefined || batches.failure !== undefined) break;
        onRetry(error);
        await wait(backoff.next(), signal).catch(() => {});
      }
    }
    this.#running = undefined;
  }

  #notifyProgress(): void {
    const { resolve } = this.#progress;
    this.#progress = Promise.withResolvers<void>();
    resolve();
  }

  /** Other maintenance continues while the segments are written, because writes may be waiting for an eviction. */
  async #flush(generation: Generation): Promise<void> {
    const { journal, merger, exclusively } = this.#deps;
    this.#stop.signal.throwIfAborted();
    await journal.sync();
    const infos = await merger.build(generation);
    await exclusively(() => this.#commit(generation, infos)).finally(() => merger.removeUnlisted(infos));
  }

  async #commit(generation: Generation, infos: readonly SegmentInfo[]): Promise<void> {
    const { journal, batches, merger, highWater, files } = this.#deps;
    await this.#deps.resumption.check(generation.hosts.keys());
    await merger.addFlushed(generation, infos);
    await this.#deps.retirer.retire(generation.hosts.keys(), generation);
    await writeHosts(this.#deps, generation.hosts.keys());
    await batches.retire(generation.lastSequence);
    await highWater.sync();
    this.#flushedSequence = generation.lastSequence;
    journal.head.remove(generation);
    files.release(await generation.file);
    await this.#detach(generation);
  }

  #flushShared(generation: Generation): Promise<void> | undefined {
    const { journal, flushShared } = this.#deps;
    return flushShared?.(generation, () => journal.head.remove(generation)).then(() =>
      this.#detach(generation),
    );
  }

  /** Drops what the hosts keep of a generation, and frees its buffers. */
  async #detach(generation: Generation): Promise<void> {
    let looked = 0;
    for (const hostId of generation.hosts.keys()) {
      this.#deps.hosts.get(hostId)?.leave(generation);
      if (++looked % hostsPerTurn === 0) await nextTurn();
    }
    // Earlier readers may still have views of the buffers. Returning them to the pool matters, because garbage collectors free
    // shared memory late: they do not count it, and every thread that has seen it must collect it first.
    generation.whenUnread(() => this.#deps.buffers.give(generation.buffers));
  }

  /** Stops flushing and waits for the running flush, which may fail because the store is closing. */
  async stop(): Promise<void> {
    this.#stop.abort();
    this.#notifyProgress();
    await this.#running;
  }
}

function notOpen(): StoreError {
  return new StoreError("STORE_NOT_OPEN", "the store is closing");
}
