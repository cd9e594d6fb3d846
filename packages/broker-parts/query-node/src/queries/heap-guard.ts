import { pauseLongQueries } from "@mon/base/node";
import { ApiError } from "../api-error.ts";

/**
 * The shares of the heap at which queries are held back, as `oldGenerationPressure` measures them. Hosts and queries can reach their limits
 * together, and the heap has no room for both. The charges of a query are also only estimates.
 *
 * A collection keeps all that was allocated while it marked, which under a long query is more than a tenth of a small heap. Long queries
 * therefore pause first, so that the next collection shows what is live.
 */
export const heapUseMax = {
  /** Paused queries resume below this. */
  resumed: 0.8,
  /** Long queries pause above this. */
  unpaused: 0.85,
  /** Queries are ended above this, even if they have paused. */
  paused: 0.9,
  /** Rules are ended only if ending the other queries has not helped. */
  rules: 0.92,
} as const;
/** A pause that has not made room after this time ends the query. It covers several collections of a busy broker. */
const pauseMsMax = 10_000;
/** A query allocates a few MB in this time. A shorter one is never checked. */
const checkMs = 20;

export function heapFull(): ApiError {
  return new ApiError(
    "unavailable",
    "the broker's memory is nearly full: ask for fewer series, try again when other queries have ended, or give the broker more memory",
  );
}

export interface WatchedQuery {
  readonly isRule: boolean;
  readonly signal: AbortSignal;
  /** A query that waits for a slot holds no memory. */
  readonly isWaiting: () => boolean;
  /** Called regularly while the query has to end. */
  readonly onFull: () => void;
}

/** Pauses long queries while the heap is nearly full, and ends them if that does not help. */
export class HeapGuard {
  readonly #heapUse: () => number;
  readonly #checks = new Set<(use: number) => void>();
  /** All queries share it, because measuring reads a file, and hundreds of parts and rules may be waiting for other brokers. */
  #timer: NodeJS.Timeout | undefined;

  constructor(heapUse: () => number) {
    this.#heapUse = heapUse;
  }

  /** @returns the function that ends the checks */
  watch({ isRule, signal, isWaiting, onFull }: WatchedQuery): () => void {
    let pause: Disposable | undefined;
    let pausedMs = 0;
    // A timer that is already running would check the query too early.
    let isNew = this.#timer !== undefined;
    const resume = (): void => {
      pause?.[Symbol.dispose]();
      pause = undefined;
      pausedMs = 0;
    };
    const check = (heapUse: number): void => {
      const use = isNew || isWaiting() ? 0 : heapUse;
      isNew = false;
      if (use > (isRule ? heapUseMax.rules : heapUseMax.paused) || pausedMs >= pauseMsMax) onFull();
      if (isRule || signal.aborted || use <= heapUseMax.resumed) resume();
      else if (pause !== undefined) pausedMs += checkMs;
      else if (use > heapUseMax.unpaused) pause = pauseLongQueries();
    };
    this.#checks.add(check);
    this.#timer ??= setInterval(() => this.#checkAll(), checkMs);
    return () => {
      this.#checks.delete(check);
      resume();
      if (this.#checks.size > 0) return;
      clearInterval(this.#timer);
      this.#timer = undefined;
    };
  }

  #checkAll(): void {
    const use = this.#heapUse();
    for (const check of this.#checks) check(use);
  }
}
