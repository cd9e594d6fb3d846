import { StoreError } from "@mon/store";
import { failureOf } from "../failure.ts";
import type { HighWaterFile } from "../journal/high-water.ts";
import type { RecentInstants } from "../journal/sequence-record.ts";
import { Batch } from "./batch.ts";
import type { Database } from "./database.ts";
import { numberKey, singleKey, space } from "./key.ts";
import { putPosition } from "./position.ts";

/** The recovered state from which the numbering of batches continues. */
export interface BatchPosition {
  /** The sequence of the last batch that is durable or known to be lost. */
  readonly lastSequence: number;
  /** The lowest sequence whose sequence record is still kept. */
  readonly baseline: number;
  readonly recent: RecentInstants;
}

export interface BatchLogDeps {
  readonly database: Pick<Database, "write" | "clear">;
  readonly location: string;
  readonly highWater: HighWaterFile;
  readonly now: () => number;
  /** Called once, for the first batch that failed; nothing is written after it. */
  readonly onFailure: (failure: StoreError) => void;
  readonly maxBatchBytes: number;
  readonly writeBufferBytes: number;
}

/** A sequence, and the total bytes that had been committed with it. */
interface Milestone {
  readonly sequence: number;
  readonly committedBytes: number;
}

/**
 * Commits numbered, synced batches to LevelDB, one at a time. Operations that arrive during a commit form the next batch (group
 * commit).
 *
 * A batch that fails ends the log: LevelDB refuses all that follows until it is reopened. Batches that wait behind it
 * fail with it, so sequence numbers on disk have no gaps.
 */
export class BatchLog {
  readonly #deps: BatchLogDeps;
  readonly #recent: RecentInstants;
  readonly #queue: Batch[] = [];
  #begunSequence: number;
  #durableSequence: number;
  #baseline: number;
  #failure: StoreError | undefined;
  #committing: Promise<void> | undefined;
  /** Bytes committed since the log was opened. */
  #committedBytes = 0;
  /** Candidates for the baseline, ascending. The first is the newest one that LevelDB's log can no longer lose. */
  #milestones: Milestone[];

  constructor(deps: BatchLogDeps, position: BatchPosition) {
    this.#deps = deps;
    this.#recent = position.recent;
    this.#begunSequence = position.lastSequence;
    this.#durableSequence = position.lastSequence;
    this.#baseline = position.baseline;
    // Opening has moved everything from LevelDB's log to tables.
    this.#milestones = [{ sequence: position.lastSequence, committedBytes: Number.NEGATIVE_INFINITY }];
  }

  /** The lowest sequence whose sequence record is still kept. */
  get baseline(): number {
    return this.#baseline;
  }

  /** Why nothing more can be written; undefined while it can. */
  get failure(): StoreError | undefined {
    return this.#failure;
  }

  /**
   * Calls `add` with the open batch. It must be synchronous, and its operations are committed atomically.
   *
   * @returns a promise that resolves when the batch is durable
   * @throws {StoreError} STORE_UNAVAILABLE or another code if the batch may not be durable
   */
  append(add: (batch: Batch) => void): Promise<void> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    const batch = this.#openBatch();
    try {
      add(batch);
    } finally {
      this.#committing ??= this.#commitAll();
    }
    return batch.committed;
  }

  #openBatch(): Batch {
    const last = this.#queue.at(-1);
    if (last !== undefined && last.bytes < this.#deps.maxBatchBytes) return last;
    const batch = new Batch(++this.#begunSequence, this.#deps.database);
    this.#queue.push(batch);
    return batch;
  }

  async #commitAll(): Promise<void> {
    for (let batch = this.#queue.shift(); batch !== undefined; batch = this.#queue.shift()) {
      const wallMs = this.#deps.now();
      const recent = this.#recent.add(batch.instants);
      try {
        await batch.commit(wallMs, this.#baseline, recent);
      } catch (cause) {
        this.#fail(batch, failureOf(cause, this.#deps.location));
        return;
      }
      this.#committedBytes += batch.bytes;
      this.#durableSequence = batch.sequence;
      this.#deps.highWater.note("level", { sequence: batch.sequence, wallMs, recent });
    }
    this.#committing = undefined;
  }

  #fail(batch: Batch, failure: StoreError): void {
    this.#failure = failure;
    for (const lost of [batch, ...this.#queue.splice(0)]) lost.fail(failure);
    this.#deps.onFailure(failure);
  }

  /**
   * Deletes the sequence records of batches that can no longer be lost from LevelDB's log. The log holds at most two write
   * buffers, so a batch is safe once four have been written after it.
   *
   * @param flushedSequence - goes into the position record: everything in the journal up to there is flushed
   */
  async retire(flushedSequence: number): Promise<void> {
    this.#addMilestone();
    const baseline = this.#nextBaseline();
    await this.append((batch) => putPosition(batch, { baseline, settled: flushedSequence }));
    this.#baseline = baseline;
    const range = { gte: singleKey(space.sequence), lt: numberKey(space.sequence, baseline) };
    await this.#deps.database.clear(range);
  }

  /** Adds a milestone only if enough was written since the last one, which keeps the list short. */
  #addMilestone(): void {
    const distance = this.#committedBytes - (this.#milestones.at(-1)?.committedBytes ?? 0);
    if (distance < this.#deps.writeBufferBytes / 16) return;
    this.#milestones.push({ sequence: this.#durableSequence, committedBytes: this.#committedBytes });
  }

  #nextBaseline(): number {
    const safeBytes = this.#committedBytes - 4 * this.#deps.writeBufferBytes;
    const safe = this.#milestones.filter((milestone) => milestone.committedBytes <= safeBytes);
    this.#milestones = this.#milestones.slice(Math.max(safe.length - 1, 0));
    return Math.max(this.#baseline, (safe.at(-1)?.sequence ?? 0) + 1);
  }

  /** Waits for running work; never rejects. */
  async idle(): Promise<void> {
    await this.#committing;
  }

  /** Makes all later appends fail. */
  end(): void {
    this.#failure ??= new StoreError("STORE_NOT_OPEN", "the store is closing");
  }
}
