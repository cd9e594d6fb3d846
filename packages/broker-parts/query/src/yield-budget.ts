import { QueryError } from "./errors.ts";

/** How a query yields to the event loop, and how it is cancelled. */
export interface QueryControl {
  /** Ends the query with `QUERY_CANCELLED`. Default: none. */
  readonly signal?: AbortSignal;
  /**
   * Awaited periodically to yield to the event loop, for example `setImmediate` as a promise. By default the query yields only
   * when the store does.
   */
  readonly breathe?: () => Promise<void>;
}

/** The work between two yields, measured in samples. It takes well under 20 ms. */
const workPerYield = 16_384;

/** Counts work, yields to the event loop at intervals, and ends a query that was cancelled. */
export class YieldBudget {
  readonly #control: QueryControl;
  #work = 0;

  constructor(control: QueryControl) {
    this.#control = control;
  }

  get signal(): AbortSignal | undefined {
    return this.#control.signal;
  }

  /** @throws {QueryError} QUERY_CANCELLED */
  assertNotCancelled(): void {
    if (this.#control.signal?.aborted) throw cancelled(this.#control.signal);
  }

  /** Adds work done. @returns whether {@link breathe} is due */
  isSpent(work: number): boolean {
    this.#work += work;
    return this.#work >= workPerYield;
  }

  /** @throws {QueryError} QUERY_CANCELLED */
  async breathe(): Promise<void> {
    this.#work = 0;
    await this.#control.breathe?.();
    this.assertNotCancelled();
  }

  /** Returns the error to throw: `QUERY_CANCELLED` if the signal has aborted, unless `error` is already a `QueryError`. */
  errorFrom(error: unknown): unknown {
    const { signal } = this.#control;
    return signal?.aborted && !(error instanceof QueryError) ? cancelled(signal) : error;
  }
}

function cancelled(signal: AbortSignal): QueryError {
  return new QueryError("QUERY_CANCELLED", "the query was cancelled", { cause: signal.reason });
}
