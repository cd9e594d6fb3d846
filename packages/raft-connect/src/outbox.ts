import type { Message } from "@mon/raft";

/** The limits of an outbox. */
export interface OutboxLimits {
  readonly maxQueuedMessages: number;
  readonly maxQueuedBytes: number;
}

interface Queued {
  readonly message: Message;
  readonly bytes: number;
}

/**
 * The send queue for one peer, bounded by count and bytes.
 *
 * A heartbeat replaces an earlier one of its kind and session. When there is no room, all appends with entries are dropped first:
 * the follower would reject those after a lost one, and the leader sends the entries again. Then the oldest messages are dropped.
 */
export class Outbox {
  readonly #limits: OutboxLimits;
  #queued: Queued[] = [];
  #bytes = 0;

  constructor(limits: OutboxLimits) {
    this.#limits = limits;
  }

  get size(): number {
    return this.#queued.length;
  }

  /** Upper bound on the encoded size of the queued messages. */
  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Queues a message.
   *
   * @param bytes - upper bound on its encoded size; at most `maxQueuedBytes`
   * @returns how many others were dropped to make room
   */
  push(message: Message, bytes: number): number {
    if (message.type === "heartbeat" || message.type === "heartbeatResponse") {
      this.#keep(({ message: queued }) => queued.type !== message.type || queued.session !== message.session);
    }
    const lost = this.#makeRoom(bytes);
    this.#queued.push({ message, bytes });
    this.#bytes += bytes;
    return lost;
  }

  /** Dequeues as many messages as fit in `bytesMax`, but at least one. Returns undefined when the queue is empty. */
  take(bytesMax: number): Message[] | undefined {
    if (this.#queued.length === 0) return undefined;
    let bytes = 0;
    const end = this.#queued.findIndex((queued, index) => {
      bytes += queued.bytes;
      return index > 0 && bytes > bytesMax;
    });
    const taken = this.#queued.splice(0, end === -1 ? this.#queued.length : end);
    for (const queued of taken) this.#bytes -= queued.bytes;
    return taken.map(({ message }) => message);
  }

  /** Drops all messages and returns their number. */
  clear(): number {
    return this.#keep(() => false);
  }

  #makeRoom(bytes: number): number {
    if (this.#hasRoom(bytes)) return 0;
    let lost = this.#keep(({ message }) => message.type !== "append" || message.entries.length === 0);
    while (!this.#hasRoom(bytes)) {
      // An empty queue always has room, so the queue is not empty here.
      this.#bytes -= this.#queued.shift()!.bytes;
      lost++;
    }
    return lost;
  }

  #hasRoom(bytes: number): boolean {
    const { maxQueuedMessages, maxQueuedBytes } = this.#limits;
    return this.#queued.length < maxQueuedMessages && this.#bytes + bytes <= maxQueuedBytes;
  }

  /** @returns how many were dropped */
  #keep(predicate: (queued: Queued) => boolean): number {
    const before = this.#queued.length;
    this.#queued = this.#queued.filter(predicate);
    this.#bytes = this.#queued.reduce((sum, { bytes }) => sum + bytes, 0);
    return before - this.#queued.length;
  }
}
