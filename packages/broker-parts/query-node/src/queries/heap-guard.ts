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

/**
 * Pauses long queries while the heap is nearly full, and calls `onFull` regularly if that does not help. Returns the function that ends the
 * checks.
 */
export function watchHeap(
  heapUse: () => number,
  { isRule, signal }: { readonly isRule: boolean; readonly signal: AbortSignal },
  onFull: () => void,
): () => void {
  let pause: Disposable | undefined;
  let pausedMs = 0;
  const resume = (): void => {
    pause?.[Symbol.dispose]();
    pause = undefined;
    pausedMs = 0;
  };
  const timer = setInterval(() => {
    const use = heapUse();
    if (use > (isRule ? heapUseMax.rules : heapUseMax.paused) || pausedMs >= pauseMsMax) onFull();
    if (isRule || signal.aborted || use <= heapUseMax.resumed) resume();
    else if (pause !== undefined) pausedMs += checkMs;
    else if (use > heapUseMax.unpaused) pause = pauseLongQueries();
  }, checkMs);
  return () => {
    clearInterval(timer);
    resume();
  };
}
