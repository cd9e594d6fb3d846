import type { MemoryAccount } from "@mon/store";
import { PromqlError } from "./errors.ts";
import { ArrayPool } from "./window/array-pool.ts";

/** Options for a query's cancellation, resource limits and yielding to the event loop. */
export interface BudgetOptions {
  /** Cancels the query with `PROMQL_CANCELLED`. Use `AbortSignal.timeout` for a time limit. Default: none. */
  readonly signal?: AbortSignal;
  /** Awaited periodically to yield to the event loop, for example a promisified `setImmediate`. Default: none. */
  readonly breathe?: () => Promise<void>;
  /**
   * Limit on the samples read plus the values computed by a query. Default 50,000,000. Each takes up to 17 bytes while it
   * is in use, so this also bounds the query's memory. A native histogram counts as one sample for every two of its
   * numbers, much as in Prometheus.
   */
  readonly samplesMax?: number;
  /**
   * Is told about the memory that the query holds, and can end the query by throwing. Series stream through functions and aggregations, so
   * this limits far fewer queries than `samplesMax`. Everything is released when the query ends, including its result. Default: none.
   */
  readonly memory?: MemoryAccount;
  /** Limit on the series that one selector may match. Default 1,000,000. */
  readonly seriesMax?: number;
}

/** Work between two yields to the event loop, in sample visits. It amounts to about a millisecond. */
const workPerYield = 262_144;

/** Tracks a query's resource use, enforces its limits, and tells it when to yield to the event loop. */
export class Budget {
  readonly signal: AbortSignal | undefined;
  readonly memory: MemoryAccount | undefined;
  /** Provides the arrays of intermediate results. They are valid until {@link Budget.close}. */
  readonly arrays: ArrayPool = new ArrayPool(() => this.#heldBytes);
  readonly #breathe: (() => Promise<void>) | undefined;
  readonly #samplesMax: number;
  readonly #seriesMax: number;
  #samples = 0;
  #work = 0;
  #heldBytes = 0;

  /** @throws {RangeError} when a limit is not a whole number of at least 1 */
  constructor({ signal, breathe, memory, samplesMax = 50_000_000, seriesMax = 1_000_000 }: BudgetOptions) {
    for (const [name, value] of Object.entries({ samplesMax, seriesMax })) {
      if (!Number.isSafeInteger(value) || value < 1) {
        throw new RangeError(`expected ${name} to be a whole number of at least 1, got ${value}`);
      }
    }
    this.signal = signal;
    this.memory = memory;
    this.#breathe = breathe;
    this.#samplesMax = samplesMax;
    this.#seriesMax = seriesMax;
  }

  /** Samples read and values computed so far. */
  get samples(): number {
    return this.#samples;
  }

  /** Charges samples to the budget. Call it before allocating memory for them. @throws {PromqlError} PROMQL_TOO_LARGE */
  takeSamples(count: number): void {
    this.#samples += count;
    this.#work += count;
    if (this.#samples <= this.#samplesMax) return;
    throw new PromqlError(
      "PROMQL_TOO_LARGE",
      `the query reads and computes more than ${this.#samplesMax} samples: ask for a shorter range, a longer step or fewer series`,
    );
  }

  get heldBytes(): number {
    return this.#heldBytes;
  }

  /** Counts memory before it is allocated. @throws the error of {@link BudgetOptions.memory} */
  hold(bytes: number): void {
    this.memory?.hold(bytes);
    this.#heldBytes += bytes;
  }

  /** Releases all memory of the query. */
  close(): void {
    this.release(this.#heldBytes);
    this.arrays.free();
  }

  release(bytes: number): void {
    this.memory?.release(bytes);
    this.#heldBytes -= bytes;
  }

  /** @throws {PromqlError} PROMQL_TOO_LARGE */
  checkSeries(count: number): void {
    if (count <= this.#seriesMax) return;
    throw new PromqlError(
      "PROMQL_TOO_LARGE",
      `a selector has more than ${this.#seriesMax} series: add conditions on labels`,
    );
  }

  /** Records work, and returns whether the caller should now await {@link Budget.yield}. */
  shouldYield(work: number): boolean {
    this.#work += work;
    return this.#work >= workPerYield;
  }

  /** Yields to the event loop, then checks for cancellation. @throws {PromqlError} PROMQL_CANCELLED */
  async yield(): Promise<void> {
    this.#work = 0;
    await this.#breathe?.();
    this.assertNotCancelled();
  }

  /** @throws {PromqlError} PROMQL_CANCELLED */
  assertNotCancelled(): void {
    if (this.signal?.aborted) throw this.#cancelled();
  }

  /** Returns the error to throw for a failed query. Once the signal is aborted, a source's error becomes `PROMQL_CANCELLED`. */
  errorFrom(error: unknown): unknown {
    return this.signal?.aborted && !(error instanceof PromqlError) ? this.#cancelled() : error;
  }

  #cancelled(): PromqlError {
    return new PromqlError("PROMQL_CANCELLED", "the query was cancelled before it finished", {
      cause: this.signal?.reason,
    });
  }
}
