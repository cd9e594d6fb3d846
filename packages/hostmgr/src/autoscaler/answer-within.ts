import type { Clock } from "@mon/base/internal";

interface Bounds {
  readonly timeoutMs: number;
  readonly clock: Clock;
  /** Cancels the call. */
  readonly signal: AbortSignal;
}

/**
 * Runs a call with a timeout. The call has to settle when its signal aborts. Rejects with the signal's reason, or with a timeout
 * error.
 */
export async function answerWithin<T>(
  { timeoutMs, clock, signal }: Bounds,
  ask: (options: { readonly signal: AbortSignal }) => Promise<T>,
): Promise<T> {
  const late = new AbortController();
  const timer = clock.setTimeout(() => late.abort(new Error(`no answer within ${timeoutMs} ms`)), timeoutMs);
  try {
    const either = AbortSignal.any([signal, late.signal]);
    either.throwIfAborted();
    return await ask({ signal: either });
  } finally {
    timer.cancel();
  }
}
