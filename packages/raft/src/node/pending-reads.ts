import type { LogIndex } from "../entry.ts";
import { RaftError } from "../errors.ts";
import { Deferred } from "./deferred.ts";
import type { Engine } from "./engine.ts";

interface PendingRead {
  readonly query: () => unknown;
  readonly deferred: Deferred<unknown>;
  readonly deadline: number;
}

/** Reads that can run when `index` is applied. */
interface Confirmed {
  readonly index: LogIndex;
  readonly reads: PendingRead[];
}

/**
 * The pending reads of this node. Those of one turn share a request to the leader. They run when the index of its answer is
 * applied. A request can always be repeated, so a lost one only costs time.
 */
export class PendingReads {
  readonly #maxReads: number;
  readonly #timeoutTicks: number;
  readonly #retryTicks: number;
  #queue: PendingRead[] = [];
  readonly #asked = new Map<number, { readonly reads: PendingRead[]; readonly askedAt: number }>();
  #confirmed: Confirmed[] = [];
  /** The reads whose asynchronous query has started. */
  readonly #running = new Set<PendingRead>();
  readonly #engine: Pick<Engine, "nextRequestId" | "options" | "wake">;
  #count = 0;

  constructor(
    maxReads: number,
    timeoutTicks: number,
    retryTicks: number,
    engine: Pick<Engine, "nextRequestId" | "options" | "wake">,
  ) {
    this.#engine = engine;
    this.#maxReads = maxReads;
    this.#timeoutTicks = timeoutTicks;
    this.#retryTicks = retryTicks;
  }

  /** Whether reads need a request to the leader. */
  get queued(): boolean {
    return this.#queue.length > 0;
  }

  /** Whether reads wait only for the state machine. */
  get confirmedWaiting(): boolean {
    return this.#confirmed.length > 0;
  }

  /** Whether an asynchronous query is running. The state machine must not change meanwhile. */
  get running(): boolean {
    return this.#running.size > 0;
  }

  /** @throws {RaftError} RAFT_OVERLOADED when too many are pending */
  add<Value>(
    query: () => Value | PromiseLike<Value>,
    now: number,
    signal: AbortSignal | undefined,
  ): Promise<Value> {
    if (this.#count >= this.#maxReads) {
      throw new RaftError("RAFT_OVERLOADED", `${this.#count} reads are pending: try again later`);
    }
    const deferred = new Deferred<Value>(signal);
    this.#queue.push({ query, deferred: deferred as Deferred<unknown>, deadline: now + this.#timeoutTicks });
    this.#count++;
    return deferred.promise;
  }

  /**
   * Sends one request for all queued reads.
   *
   * @param ask - sends the request; when it throws RAFT_NOT_LEADER, the reads stay queued
   */
  ask(now: number, ask: (requestId: number) => void): void {
    const requestId = this.#engine.nextRequestId();
    try {
      ask(requestId);
    } catch (error) {
      if (error instanceof RaftError && error.code === "RAFT_NOT_LEADER") {
        return;
      }
      for (const read of this.#queue) {
        this.#end(read, error);
      }
      this.#queue = [];
      return;
    }
    this.#asked.set(requestId, { reads: this.#queue, askedAt: now });
    this.#queue = [];
  }

  /** Queues all reads without an answer again. */
  retry(): void {
    for (const { reads } of this.#asked.values()) {
      this.#queue.push(...reads);
    }
    this.#asked.clear();
  }

  /** Handles an answer of the leader. */
  confirmed(requestId: number, index: LogIndex): void {
    const asked = this.#asked.get(requestId);
    if (asked !== undefined) {
      this.#asked.delete(requestId);
      this.#confirmed.push({ index, reads: asked.reads });
    }
  }

  /** Runs the reads that need at most `index` to be applied. */
  serve(index: LogIndex): void {
    if (this.#confirmed.length === 0) {
      return;
    }
    const waiting: Confirmed[] = [];
    for (const group of this.#confirmed) {
      if (group.index > index) {
        waiting.push(group);
        continue;
      }
      for (const read of group.reads) {
        this.#run(read);
      }
    }
    this.#confirmed = waiting;
  }

  /** Rejects reads at their timeout, and repeats requests without an answer. */
  expire(now: number): void {
    for (const [requestId, { reads, askedAt }] of this.#asked) {
      if (now - askedAt >= this.#retryTicks) {
        this.#asked.delete(requestId);
        this.#queue.push(...reads);
      }
    }
    const inTime = (read: PendingRead, reason: string): boolean => {
      if (read.deadline > now && !read.deferred.settled) {
        return true;
      }
      this.#end(read, new RaftError("RAFT_TIMEOUT", `${reason} in time: try again`));
      return false;
    };
    for (const read of this.#running) {
      if (read.deadline <= now) {
        this.#running.delete(read);
        const { readTimeoutMs } = this.#engine.options;
        this.#end(read, new RaftError("RAFT_TIMEOUT", `the query did not finish within ${readTimeoutMs} ms`));
      }
    }
    this.#queue = this.#queue.filter((read) => inTime(read, "no leader confirmed the read"));
    this.#confirmed = this.#confirmed
      .map(({ index, reads }) => ({
        index,
        reads: reads.filter((read) => inTime(read, "the state machine of this member has not caught up")),
      }))
      .filter(({ reads }) => reads.length > 0);
  }

  /** Rejects all reads because the node has stopped. */
  end(cause: unknown): void {
    this.refuse(new RaftError("RAFT_STOPPED", "the node has stopped", { cause }));
  }

  /** Rejects all reads. */
  refuse(error: RaftError): void {
    this.retry();
    for (const read of [...this.#queue, ...this.#confirmed.flatMap(({ reads }) => reads), ...this.#running]) {
      this.#end(read, error);
    }
    this.#running.clear();
    this.#queue = [];
    this.#confirmed = [];
  }

  #run(read: PendingRead): void {
    const { query, deferred } = read;
    try {
      const value = deferred.settled ? undefined : query();
      if (typeof (value as PromiseLike<unknown> | undefined)?.then === "function") {
        this.#running.add(read);
        void this.#finish(read, value as PromiseLike<unknown>);
        return;
      }
      deferred.resolve(value);
    } catch (error) {
      deferred.reject(error);
    }
    this.#count--;
  }

  async #finish(read: PendingRead, value: PromiseLike<unknown>): Promise<void> {
    try {
      read.deferred.resolve(await value);
    } catch (error) {
      read.deferred.reject(error);
    }
    if (this.#running.delete(read)) {
      this.#count--;
      this.#engine.wake();
    }
  }

  #end(read: PendingRead, error: unknown): void {
    this.#count--;
    read.deferred.reject(error);
  }
}
