/** Something that was scheduled and can be called off. */
export interface Timer {
  cancel(): void;
}

/** Time, given by hand so that tests can run it. */
export interface Clock {
  /** Milliseconds since the Unix epoch. */
  now(): number;
  /** Milliseconds since any instant, by a monotonic clock: it measures how long something takes. Default: `now`. */
  monotonicNow?(): number;
  /** Calls back once, after at least `delayMs`. */
  setTimeout(callback: () => void, delayMs: number): Timer;
}

/** What measures how long something takes: {@link Clock.monotonicNow}, where a clock has it. */
export function monotonicNow(clock: Clock): number {
  return clock.monotonicNow?.() ?? clock.now();
}

/** Resolves after `delayMs`, or rejects with the signal's reason. */
export function wait(clock: Clock, delayMs: number, signal: AbortSignal): Promise<void> {
  signal.throwIfAborted();
  const { promise, resolve } = Promise.withResolvers<void>();
  const timer = clock.setTimeout(resolve, delayMs);
  return unlessAborted(promise, signal).finally(() => timer.cancel());
}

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
