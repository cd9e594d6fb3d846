import type { LogIndex, NodeId } from "../entry.ts";

/** A requested read, of this node or of another one. */
export interface ReadRequest {
  readonly from: NodeId;
  readonly requestId: number;
}

/** A confirmed read; a state machine that has applied `index` can answer it. */
export interface ConfirmedRead extends ReadRequest {
  readonly index: LogIndex;
}

interface WaitingRead extends ConfirmedRead {
  readonly sequence: number;
}

/**
 * Reads that wait until a quorum confirms the leadership after their arrival (§8). Reads that arrive between two rounds of
 * heartbeats share a sequence number. A heartbeat carries the newest number, and its response confirms that one and all
 * earlier ones, but never a later one.
 */
export class ReadQueue {
  readonly #maxReads: number;
  /** Reads that arrived before the leader's first commit in its term, when it did not know the commit index yet. */
  #parked: ReadRequest[] = [];
  #waiting: WaitingRead[] = [];
  #sequence = 0;
  #sent = 0;

  constructor(maxReads: number) {
    this.#maxReads = maxReads;
  }

  /** The newest sequence number that was sent; 0 for none. */
  get sequence(): number {
    return this.#sequence;
  }

  /** The number of pending reads. */
  get size(): number {
    return this.#parked.length + this.#waiting.length;
  }

  /** Whether the queue is full. */
  get full(): boolean {
    return this.size >= this.#maxReads;
  }

  /** Whether a round of heartbeats is needed. */
  get due(): boolean {
    return this.#sent < this.#sequence;
  }

  /** Adds a read at the current commit index. */
  add({ from, requestId }: ReadRequest, index: LogIndex): void {
    if (this.#sent === this.#sequence) {
      this.#sequence++;
    }
    this.#waiting.push({ from, requestId, index, sequence: this.#sequence });
  }

  /** Adds a read that waits for the leader's first commit. */
  park({ from, requestId }: ReadRequest): void {
    this.#parked.push({ from, requestId });
  }

  /** Adds the parked reads at the leader's first commit. */
  unpark(index: LogIndex): void {
    for (const read of this.#parked) {
      this.add(read, index);
    }
    this.#parked = [];
  }

  /** Records that heartbeats with {@link sequence} are sent. */
  markSent(): void {
    this.#sent = this.#sequence;
  }

  /** Removes and returns the reads that a quorum has confirmed. */
  confirm(sequence: number): ConfirmedRead[] {
    const first = this.#waiting[0];
    if (first === undefined || first.sequence > sequence) {
      return [];
    }
    let count = 1;
    while (count < this.#waiting.length && this.#waiting[count]!.sequence <= sequence) {
      count++;
    }
    return this.#waiting.splice(0, count);
  }
}
