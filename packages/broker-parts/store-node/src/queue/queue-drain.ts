import type { IntakeQueue } from "@mon/intake";
import type { QueueStats } from "@mon/redis-store";
import type { Fragment, WriteFate } from "@mon/store";
import { PartitionDrain, type QueueCounters, type QueueDrainDeps } from "./partition-drain.ts";

/**
 * Takes reports out of the queue and writes them, as long as there are any: each partition by itself, since some may lie on
 * servers that are gone. It removes reports only when the store has them; what is left when it stops or crashes, other
 * brokers take. A queue that is full or cannot be reached refuses reports.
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

  /** Takes no more into the queue, or does so again; what is in it is drained. */
  setClosed(isClosed: boolean): void {
    this.#isClosed = isClosed;
  }

  async write(fragments: readonly Fragment[]): Promise<readonly WriteFate[]> {
    const queue = this.#deps.queue();
    // It was there when the reports came.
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
    // Brokers with another store do not load it.
    const { queuePartitions } = await import("@mon/redis-store");
    this.#partitions = Array.from(
      { length: queuePartitions },
      (_, partition) => new PartitionDrain(this.#deps, partition, this.counters),
    );
    await Promise.all(this.#partitions.map((partition) => partition.run(this.#stopped.signal)));
  }

  /** Ends when what is under way is stored, or cannot be now. */
  async stop(): Promise<void> {
    this.#stopped.abort();
    await this.#running;
  }

  /** Whether nothing is on its way through the queue. @throws {StoreError} when it cannot be asked */
  async isEmpty(): Promise<boolean> {
    const stats = await this.stats();
    if (stats === undefined) return true;
    return stats.items === 0 && stats.takings === 0 && stats.partitionsUnreachable === 0;
  }

  /** Whether a report that was queued at least `ageMs` ago may not be stored yet. @throws {StoreError} when the queue cannot be asked */
  async holdsOlderThan(ageMs: number): Promise<boolean> {
    return (await this.#deps.queue()?.holdsOlderThan(ageMs)) ?? false;
  }

  /** How the queue is; undefined when there is none. @throws {StoreError} when it cannot be asked */
  async stats(): Promise<QueueStats | undefined> {
    return await this.#deps.queue()?.stats();
  }
}
