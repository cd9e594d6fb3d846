import { Backoff } from "@mon/base/internal";
import type { ReportQueue } from "@mon/redis-store";
import type { QueuedReports } from "@mon/redis-store/internal";
import { type Logger, pause } from "@mon/runtime";
import { type Fragment, StoreError, type WriteFate } from "@mon/store";

/** The methods of a queue that a drain uses. */
export type DrainedQueue = Pick<
  ReportQueue,
  "offer" | "take" | "finish" | "postpone" | "reclaim" | "stats" | "holdsOlderThan"
>;

export interface QueueDrainDeps {
  /** Returns the store's queue, or undefined while there is none. */
  readonly queue: () => DrainedQueue | undefined;
  /** Writes fragments through the normal write path. It never rejects. */
  readonly write: (fragments: readonly Fragment[]) => Promise<readonly WriteFate[]>;
  /** Whether this broker is refusing all writes. Queued reports are then left to other brokers. */
  readonly isRefusing: () => boolean;
  readonly logger: Pick<Logger, "error">;
}

/** What a drain has done since it began. */
export interface QueueCounters {
  /** Reports that were queued, and those that were refused because the queue was full or unreachable. */
  reportsQueued: number;
  reportsRefused: number;
  /** Reports taken out and stored, or rejected by the store. */
  reportsStored: number;
  reportsRejected: number;
  /** Reports that the store refused with a retryable result, counted once for each attempt. */
  reportsPostponed: number;
  /** Items that were requeued, because their consumer fell silent or their reports had been postponed. */
  itemsReclaimed: number;
  /** Malformed items, which were dropped. */
  itemsDamaged: number;
}

/** The first and the longest delay between polls of an empty partition. The polls find the reports that other brokers have queued. */
const idleMsMin = 10;
const idleMsMax = 2_000;
/** How often abandoned and postponed items are requeued, in milliseconds. */
const reclaimIntervalMs = 5_000;
/** The first and the longest delay before an unreachable partition is retried. */
const retryMsMin = 100;
const retryMsMax = 5_000;

/** Takes reports from one partition of the queue, and writes them to the store. */
export class PartitionDrain {
  readonly #deps: QueueDrainDeps;
  readonly #partition: number;
  readonly #counters: QueueCounters;
  #wake: (() => void) | undefined;
  /** Whether reports may have been queued since the last poll began. */
  #isWoken = false;
  #reclaimAtMs = 0;

  constructor(deps: QueueDrainDeps, partition: number, counters: QueueCounters) {
    this.#deps = deps;
    this.#partition = partition;
    this.#counters = counters;
  }

  /** Polls the partition now, instead of after the idle delay. */
  wake(): void {
    this.#isWoken = true;
    this.#wake?.();
  }

  /** Runs until the signal aborts, and then finishes or postpones the batch in progress. Never rejects. */
  async run(signal: AbortSignal): Promise<void> {
    const idleBackoff = new Backoff({ msMin: idleMsMin, msMax: idleMsMax });
    const retryBackoff = new Backoff({ msMin: retryMsMin, msMax: retryMsMax });
    while (!signal.aborted) {
      const queue = this.#deps.isRefusing() ? undefined : this.#deps.queue();
      this.#isWoken = false;
      try {
        if (queue !== undefined) await this.#reclaim(queue);
        const taken = await queue?.take(this.#partition);
        retryBackoff.reset();
        if (taken !== undefined && queue !== undefined) {
          await this.#store(queue, taken);
          idleBackoff.reset();
          continue;
        }
        if (!this.#isWoken) await this.#idle(idleBackoff.next(), signal);
      } catch (error) {
        // The loop retries until the partition is reachable. Store errors are not logged, because senders get them from the
        // queue.
        if (!(error instanceof StoreError))
          this.#deps.logger.error({ err: error }, "could not drain the queue");
        await pause(retryBackoff.next(), signal);
      }
    }
  }

  async #reclaim(queue: DrainedQueue): Promise<void> {
    const nowMs = performance.now();
    if (nowMs < this.#reclaimAtMs) return;
    this.#reclaimAtMs = nowMs + reclaimIntervalMs;
    this.#counters.itemsReclaimed += await queue.reclaim(this.#partition);
  }

  /** Stores a batch, and then removes it from the queue. Reports with a retryable failure are postponed, and do not block the rest. */
  async #store(queue: DrainedQueue, taken: QueuedReports): Promise<void> {
    const { write, logger } = this.#deps;
    const { fragments, damage } = taken;
    if (damage.length > 0) {
      this.#counters.itemsDamaged += damage.length;
      logger.error({ damage }, "dropped malformed items from the queue");
    }
    const fates = fragments.length === 0 ? [] : await write(fragments);
    const refused: Fragment[] = [];
    for (const [i, { status }] of fates.entries()) {
      if (status === "stored") this.#counters.reportsStored++;
      else if (status === "rejected") this.#counters.reportsRejected++;
      else refused.push(fragments[i]!);
    }
    this.#counters.reportsPostponed += refused.length;
    await (refused.length === 0 ? queue.finish(taken) : queue.postpone(taken, refused));
  }

  /** Waits for `ms`, or until the drain is stopped or woken. */
  async #idle(ms: number, signal: AbortSignal): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#wake = resolve;
    await Promise.race([promise, pause(ms, signal)]);
    this.#wake = undefined;
  }
}
