import { Backoff } from "@mon/base";
import type { QueuedReports, ReportQueue } from "@mon/redis-store";
import { type Logger, pause } from "@mon/runtime";
import { type Fragment, StoreError, type WriteFate } from "@mon/store";

/** What of a queue is used. */
export type DrainedQueue = Pick<
  ReportQueue,
  "offer" | "take" | "finish" | "postpone" | "reclaim" | "stats" | "holdsOlderThan"
>;

/** What a drain works with. */
export interface QueueDrainDeps {
  /** The queue beside the store; undefined while there is none. */
  readonly queue: () => DrainedQueue | undefined;
  /** Writes fragments the way of all others; never rejects. */
  readonly write: (fragments: readonly Fragment[]) => Promise<readonly WriteFate[]>;
  /** Whether this broker would store nothing now, whatever it is: others may, so what is queued is left to them. */
  readonly isRefusing: () => boolean;
  readonly logger: Pick<Logger, "error">;
}

/** What a drain has done since it began. */
export interface QueueCounters {
  /** Reports put into the queue, and refused for lack of room or because it could not be asked. */
  reportsQueued: number;
  reportsRefused: number;
  /** Reports taken out and stored, or rejected by the store. */
  reportsStored: number;
  reportsRejected: number;
  /** Reports that the store refused for now, each time. */
  reportsPostponed: number;
  /** Items put back: of consumers that fell silent, and of reports that had been postponed. */
  itemsReclaimed: number;
  /** Items that were none. */
  itemsDamaged: number;
}

/** How long it waits when there was nothing: it doubles up to the second. */
const idleMsMin = 10;
const idleMsMax = 500;
/** How often it looks for what is to be put back, in milliseconds. */
const reclaimIntervalMs = 5_000;
/** The wait before a partition that could not be asked is asked again: it doubles up to the second. */
const retryMsMin = 100;
const retryMsMax = 5_000;

/** Takes reports out of one partition of the queue and writes them, as long as there are any. */
export class PartitionDrain {
  readonly #deps: QueueDrainDeps;
  readonly #partition: number;
  readonly #counters: QueueCounters;
  #wake: (() => void) | undefined;
  #reclaimAtMs = 0;

  constructor(deps: QueueDrainDeps, partition: number, counters: QueueCounters) {
    this.#deps = deps;
    this.#partition = partition;
    this.#counters = counters;
  }

  /** Looks at once whether there is something. */
  wake(): void {
    this.#wake?.();
  }

  /** Ends, once the signal aborts, when what is under way is stored or cannot be now. Never rejects. */
  async run(signal: AbortSignal): Promise<void> {
    const idleBackoff = new Backoff({ msMin: idleMsMin, msMax: idleMsMax });
    const retryBackoff = new Backoff({ msMin: retryMsMin, msMax: retryMsMax });
    while (!signal.aborted) {
      const queue = this.#deps.isRefusing() ? undefined : this.#deps.queue();
      try {
        if (queue !== undefined) await this.#reclaim(queue);
        const taken = await queue?.take(this.#partition);
        retryBackoff.reset();
        if (taken !== undefined && queue !== undefined) {
          await this.#store(queue, taken);
          idleBackoff.reset();
          continue;
        }
        await this.#idle(idleBackoff.next(), signal);
      } catch (error) {
        // It goes on when the partition can be asked again; those who report hear of it from the queue itself.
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

  /** Stores what was taken, and then removes it from the queue. Reports that are refused for now do not delay the rest. */
  async #store(queue: DrainedQueue, taken: QueuedReports): Promise<void> {
    const { write, logger } = this.#deps;
    const { fragments, damage } = taken;
    if (damage.length > 0) {
      this.#counters.itemsDamaged += damage.length;
      logger.error({ damage }, "dropped from the queue what is no report");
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

  /** Waits until it is stopped or woken. */
  async #idle(ms: number, signal: AbortSignal): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#wake = resolve;
    await Promise.race([promise, pause(ms, signal)]);
    this.#wake = undefined;
  }
}
