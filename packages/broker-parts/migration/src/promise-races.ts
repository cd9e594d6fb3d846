import type { Clock } from "@mon/base/internal";

/** Settles as `done` does, or rejects with the signal's reason when it aborts before, without waiting for `done`. */
export function unlessAborted<T>(done: Promise<T>, signal: AbortSignal): Promise<T> {
  const { promise: aborted, reject } = Promise.withResolvers<never>();
  const onAbort = (): void => reject(signal.reason);
  signal.addEventListener("abort", onAbort, { once: true });
  return Promise.race([done, aborted]).finally(() => signal.removeEventListener("abort", onAbort));
}

/** Whether a promise settles within `delayMs`. It must not reject. */
export async function isDoneWithin(clock: Clock, delayMs: number, done: Promise<unknown>): Promise<boolean> {
  const { promise: late, resolve } = Promise.withResolvers<boolean>();
  const timer = clock.setTimeout(() => resolve(false), delayMs);
  const isDone = await Promise.race([done.then(() => true), late]);
  timer.cancel();
  return isDone;
}
