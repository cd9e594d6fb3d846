import { randomUUID } from "node:crypto";
import { ConnectError } from "@connectrpc/connect";
import { registerQuery } from "@mon/base/node";
import { type Caller, type ConcurrencyLimiter, stopping } from "@mon/rpc";
import { ApiError } from "../api-error.ts";
import { childOf, ended, follow, timedOut } from "./abort.ts";
import { type HeapGuard, heapFull } from "./heap-guard.ts";
import { QueryMeter } from "./query-meter.ts";

/** Describes a query that has arrived. */
export interface QueryCall {
  /** The path or the RPC method; `rule` for rules. */
  readonly api: string;
  /** The PromQL expression or the selector. */
  readonly text: string;
  readonly caller?: Caller | undefined;
  /** For requests that read no data. */
  readonly needsNoSlot?: boolean;
  /** Keeps {@link RunningQuery.run} from trying the work before the query has a slot. */
  readonly runsOnce?: boolean;
  /** Lets the query finish while the broker drains. */
  readonly ignoresDraining?: boolean;
  /** Set for a part of a divided query, and equal for all parts of that query. Only the whole query is listed and logged. */
  readonly partOf?: string;
  /** Rules wait for no other query. */
  readonly isRule?: boolean;
  /** Aborted when the caller has gone. */
  readonly signal?: AbortSignal;
  readonly timeoutMs: number;
}

export interface RunningQueryDeps {
  /** A query needs a slot here to run for long. */
  readonly limiter: ConcurrencyLimiter;
  /** Waits until the query may be tried without a slot, and returns the function that ends the trial. */
  readonly waitForTrial: (signal: AbortSignal) => Promise<() => void>;
  readonly draining: AbortSignal;
  readonly memory: { readonly total: Int32Array<SharedArrayBuffer>; readonly bytesMax: number };
  /** Returns the used share of the heap, as if some further bytes were in use. */
  readonly heapUse: (furtherBytes?: number) => number;
  readonly heapGuard: HeapGuard;
  readonly onEnd: (query: RunningQuery) => void;
}

/** One try of a query's work. */
export interface Attempt {
  readonly query: RunningQuery;
  readonly signal: AbortSignal;
  /** Reports that the work has turned out to be long. */
  readonly onLong: () => void;
}

/** A query ends when its client has taken no part of the response for this long. */
const unreadMsMax = 30_000;

/** A query from its arrival to the end of its response. Disposing it releases its slot and its memory. */
export class RunningQuery implements Disposable {
  /** Its 48 random bits identify the query in the cluster. */
  readonly id: string = randomUUID().slice(-12);
  readonly call: QueryCall;
  readonly signal: AbortSignal;
  /** When it arrived, by `performance.now`. */
  readonly arrivedMs: number = performance.now();
  state: "waiting" | "running" | "sending" = "waiting";
  waitedMs = 0;
  isInWorker = false;
  /** Whether an admin has cancelled it. */
  isCancelled = false;
  /** Whether its caller stopped waiting for it. */
  isAbandoned = false;
  /** The cost of its latest evaluation. */
  meter: QueryMeter | undefined;
  /** Why it failed, if it did. */
  error: unknown;
  readonly #deps: RunningQueryDeps;
  readonly #abort = new AbortController();
  readonly #unfollowCaller: (() => void) | undefined;
  #leave: (() => void) | undefined;
  #unreadTimer: NodeJS.Timeout | undefined;
  #isWorking = false;
  #isDisposed = false;

  constructor(call: QueryCall, deps: RunningQueryDeps) {
    this.call = call;
    this.#deps = deps;
    this.signal = this.#abort.signal;
    this.#unfollowCaller = call.signal && follow(call.signal, this.#abort);
  }

  /** The time since its arrival. */
  get durationMs(): number {
    return performance.now() - this.arrivedMs;
  }

  /**
   * Runs the query's work within its time limit. If all slots are taken, the work is tried anyway, so that a short query never waits
   * for long ones. If it turns out to be long, it is aborted, and repeated when it has a slot. It must therefore have no side effects.
   *
   * @throws {ApiError} after a timeout or a cancellation; the errors of the limiter and of `work`
   */
  async run<T>(work: (attempt: Attempt) => Promise<T>): Promise<T> {
    const clearDeadline = this.#setDeadline();
    this.#isWorking = true;
    try {
      const result = await this.#admit(work);
      this.state = "sending";
      return result;
    } catch (error) {
      this.error = this.#explain(error);
      throw this.error;
    } finally {
      clearDeadline();
      this.#isWorking = false;
      if (this.#isDisposed) this.#release();
    }
  }

  /**
   * Runs work that sends its response in parts. Such work cannot be repeated, so it always waits for a slot.
   *
   * @throws the same errors as {@link run}
   */
  async *stream<T>(work: () => AsyncIterable<T>): AsyncGenerator<T> {
    const clearDeadline = this.#setDeadline();
    try {
      await this.#waitForSlot();
      this.signal.throwIfAborted();
      this.state = "running";
      this.waitedMs = this.durationMs;
      for await (const part of work()) {
        this.signal.throwIfAborted();
        this.noteSending();
        yield part;
        this.state = "running";
      }
    } catch (error) {
      this.error = this.#explain(error);
      throw this.error;
    } finally {
      clearDeadline();
    }
  }

  /** Call it before each part of a response, so that a client that stops reading cannot keep the query's slot and memory. */
  noteSending(): void {
    this.state = "sending";
    this.#unreadTimer ??= setTimeout(() => {
      if (this.state !== "sending") return;
      this.error = new ApiError("timeout", `the client did not read the response for ${unreadMsMax} ms`);
      this.#abort.abort(this.error);
      this[Symbol.dispose]();
    }, unreadMsMax).unref();
    this.#unreadTimer.refresh();
  }

  /** Ends the query with an error for its caller. */
  cancel(reason: string): void {
    this.error = new ApiError("canceled", reason);
    this.isCancelled = true;
    this.#abort.abort(this.error);
    // A caller that has stopped reading would otherwise keep the slot.
    if (this.state === "sending") this[Symbol.dispose]();
  }

  /** Starts to count an evaluation, and releases the memory of the one before. */
  newMeter(): QueryMeter {
    this.meter?.close();
    this.meter = new QueryMeter(
      { ...this.#deps.memory, isRule: this.call.isRule ?? false },
      this.#deps.heapUse,
    );
    return this.meter;
  }

  [Symbol.dispose](): void {
    this.#isDisposed = true;
    this.#abort.abort(ended);
    // A worker may still take memory until it has seen the abort.
    if (!this.#isWorking) this.#release();
  }

  /** Aborts the query at its timeout, when the heap is nearly full, or when the broker drains. Returns a function that undoes this. */
  #setDeadline(): () => void {
    const timer = setTimeout(() => this.#abort.abort(timedOut), this.call.timeoutMs);
    const unfollow = this.call.ignoresDraining ? undefined : follow(this.#deps.draining, this.#abort);
    const unwatch = this.#deps.heapGuard.watch({
      isRule: this.call.isRule ?? false,
      signal: this.signal,
      isWaiting: () => this.state === "waiting",
      onFull: () => this.#abort.abort(heapFull()),
    });
    return () => {
      clearTimeout(timer);
      unwatch();
      unfollow?.();
    };
  }

  #release(): void {
    clearTimeout(this.#unreadTimer);
    this.#unfollowCaller?.();
    this.meter?.close();
    this.#leave?.();
    this.#deps.onEnd(this);
  }

  async #admit<T>(work: (attempt: Attempt) => Promise<T>): Promise<T> {
    const { limiter, waitForTrial } = this.#deps;
    if (this.call.isRule || this.call.needsNoSlot) return await this.#attempt(work, this.signal);
    if (limiter.inside < limiter.max) {
      this.#leave = limiter.enter();
      return await this.#attempt(work, this.signal);
    }
    const queued = new AbortController();
    const slot = this.#waitForSlot().finally(() => queued.abort(ended));
    // If the query needs the slot, it gets the error below.
    slot.catch(() => {});
    // This fails when the wait for a slot has ended first.
    const endTrial = this.call.runsOnce
      ? undefined
      : await waitForTrial(queued.signal).catch(() => undefined);
    if (endTrial !== undefined) {
      void slot.then(endTrial, () => {});
      const trial = childOf(this.signal);
      try {
        return await this.#attempt(work, trial.signal, () => {
          if (this.#leave === undefined && this.state === "running") trial.abort(ended);
        });
      } catch (error) {
        if (!trial.signal.aborted) throw error;
        this.meter?.close();
        this.state = "waiting";
      } finally {
        endTrial();
      }
    }
    await slot;
    return await this.#attempt(work, this.signal);
  }

  async #waitForSlot(): Promise<void> {
    this.#leave = await this.#deps.limiter.wait(this.signal);
    if (this.signal.aborted) this.#leave();
  }

  async #attempt<T>(
    work: (attempt: Attempt) => Promise<T>,
    signal: AbortSignal,
    onLong = (): void => {},
  ): Promise<T> {
    signal.throwIfAborted();
    this.state = "running";
    this.waitedMs = this.durationMs;
    registerQuery(signal, { onLong });
    const result = await work({ query: this, signal, onLong });
    // An abort has dropped the rest of the response.
    signal.throwIfAborted();
    return result;
  }

  #explain(error: unknown): unknown {
    const { aborted, reason } = this.signal;
    if (reason instanceof ApiError) return reason;
    if (this.call.signal?.aborted && reason === this.call.signal.reason) this.isAbandoned = true;
    else if (aborted && reason === this.#deps.draining.reason) return stopping();
    // The limiter's error says that the query was still waiting.
    if (!aborted || (this.state === "waiting" && error instanceof ConnectError)) return error;
    return ApiError.aborted(reason, this.call.timeoutMs);
  }
}
