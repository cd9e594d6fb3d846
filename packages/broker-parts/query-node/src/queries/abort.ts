/** The reasons of aborts are shared, because creating one with its stack trace for each request is expensive. */
export const ended: DOMException = new DOMException("This operation was aborted", "AbortError");
export const moved: DOMException = new DOMException("the query has moved to a worker", "AbortError");
export const timedOut: DOMException = new DOMException(
  "The operation was aborted due to timeout",
  "TimeoutError",
);

/**
 * Aborts a controller when a signal is aborted. A query checks its signal for each host, which is slow for one from `AbortSignal.any`.
 *
 * @returns a function that ends the link
 */
export function follow(signal: AbortSignal, controller: AbortController): () => void {
  const abort = (): void => controller.abort(signal.reason);
  if (signal.aborted) abort();
  signal.addEventListener("abort", abort);
  return () => signal.removeEventListener("abort", abort);
}

/** Returns a controller that is also aborted with `signal`, which must be short-lived. */
export function childOf(signal: AbortSignal): AbortController {
  const controller = new AbortController();
  follow(signal, controller);
  return controller;
}
