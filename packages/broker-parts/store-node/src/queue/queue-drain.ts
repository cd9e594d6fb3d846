import type { IntakeQueue } from "@mon/intake";
import type { QueueStats } from "@mon/redis-store/internal";
import type { Fragment, WriteFate } from "@mon/store";
import { PartitionDrain, type QueueCounters, type QueueDrainDeps } from "./partition-drain.ts";

/**
 * Drains the report queue into the store. Each partition is drained independently, because some may be on servers that are down.
 * Reports are removed only after the store has them, so other brokers take over whatever is left after a stop or crash. A queue
 * that is full or unreachable refuses reports.
 */
export class QueueDrain implements IntakeQueue {
  readonly counters: QueueCounters = {
    reportsQueued: 0,
    reportsRefused: 0,
    reportsStored: 0,
    reportsRejected: 0,
    reportsPostponed: 0,
    itemsReclaimed: 0,
    itemsDamaged: 0,
  };
  readonly #deps: QueueDrainDeps;
  #partitions: readonly PartitionDrain[] = [];
  readonly #stopped = new AbortController();
  #running: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  constructor(deps: QueueDrainDeps) {
    this.#deps = deps;
  }

  get isOpen(): boolean {
    return !this.#isClosed && this.#deps.queue() !== undefined;
  }

  /** Closes the queue to new reports, or reopens it. Draining continues either way. */
  setClosed(isClosed: boolean): void {
    this.#isClosed = isClosed;
  }

  async write(fragments: readonly Fragment[]): Promise<readonly WriteFate[]> {
    const queue = this.#deps.queue();
    // The queue has gone since the reports arrived, so they are written directly.
    if (queue === undefined) return this.#deps.write(fragments);
    const fates = await queue.offer(fragments);
    for (const { status } of fates) {
      if (status === "stored") this.counters.reportsQueued++;
      else if (status === "retry") this.counters.reportsRefused++;
    }
    for (const partition of this.#partitions) partition.wake();
    return fates;
  }

  start(): void {
    this.#running = this.#run();
  }

  async #run(): Promise<void> {
    // The import is dynamic, so that brokers with another store do not load the Redis client.
    const { queuePartitions } = await import("@mon/redis-store/internal");
    this.#partitions = Array.from(
      { length: queuePartitions },
      (_, partition) => new PartitionDrain(this.#deps, partition, this.counters),
    );
    await Promise.all(this.#partitions.map((partition) => partition.run(this.#stopped.signal)));
  }

  /** Stops draining, after the batches in progress have been stored or postponed. */
  async stop(): Promise<void> {
    this.#stopped.abort();
    await this.#running;
  }

  /** Whether the queue has no waiting or taken items, and all partitions are reachable. @throws {StoreError} if it is unreachable */
  async isEmpty(): Promise<boolean> {
    const stats = await this.stats();
    if (stats === undefined) return true;
    return stats.items === 0 && stats.takings === 0 && stats.partitionsUnreachable === 0;
  }

  /** Whether a report that was queued at least `ageMs` ago may not be stored yet. @throws {StoreError} when the queue cannot be asked */
  async holdsOlderThan(ageMs: number): Promise<boolean> {
    return (await this.#deps.queue()?.holdsOlderThan(ageMs)) ?? false;
  }

  /** Returns the queue's statistics, or undefined if there is no queue. @throws {StoreError} if it is unreachable */
  async stats(): Promise<QueueStats | undefined> {
    return await this.#deps.queue()?.stats();
  }
}
