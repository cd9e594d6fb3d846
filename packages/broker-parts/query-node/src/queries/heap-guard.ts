import { ApiError } from "../api-error.ts";

/**
 * Above this share of the heap, queries are ended. Hosts and queries can reach their limits together, and the heap has no room for both.
 * The charges of a query are also only estimates. The use is that of `oldGenerationPressure`, so about 70 % is live by then.
 */
export const heapUseMax = 0.85;
/** Rules are ended only if ending the other queries has not helped. */
const heapUseOfRulesMax = 0.92;
/** A query allocates a few MB in this time. A shorter one is never checked. */
const checkMs = 20;

export function heapFull(): ApiError {
  return new ApiError(
    "unavailable",
    "the broker's memory is nearly full: ask for fewer series, try again when other queries have ended, or give the broker more memory",
  );
}

/** Calls `onFull` regularly while the heap is too full for a query. Returns the function that ends the checks. */
export function watchHeap(heapUse: () => number, isRule: boolean, onFull: () => void): () => void {
  const timer = setInterval(() => {
    if (heapUse() > (isRule ? heapUseOfRulesMax : heapUseMax)) onFull();
  }, checkMs);
  return () => clearInterval(timer);
}
