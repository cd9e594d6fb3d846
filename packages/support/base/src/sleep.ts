import type { Clock } from "./clock.ts";

/** Resolves after `delayMs`. If the signal aborts first, cancels the timer and rejects with the signal's reason. */
export function sleep(
  clock: Pick<Clock, "setTimeout">,
  delayMs: number,
  signal?: AbortSignal,
): Promise<void> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const onAbort = (): void => {
      timer.cancel();
      reject(signal?.reason);
    };
    const timer = clock.setTimeout(() => {
      signal?.removeEventListener("abort", onAbort);
      resolve();
    }, delayMs);
    signal?.addEventListener("abort", onAbort, { once: true });
  });
}
