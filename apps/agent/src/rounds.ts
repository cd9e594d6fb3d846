/**
 * Calls `round` immediately and then every `intervalMs`, until the signal fires. The schedule uses the monotonic clock and does
 * not drift. If a round overruns the interval, the missed rounds are skipped.
 */
export async function everyInterval(
  intervalMs: number,
  signal: AbortSignal,
  round: () => Promise<void>,
): Promise<void> {
  const startMs = performance.now();
  for (let next = 1; !signal.aborted; next++) {
    await round();
    next = Math.max(next, Math.floor((performance.now() - startMs) / intervalMs) + 1);
    await wait(startMs + next * intervalMs - performance.now(), signal);
  }
}

/** Waits, unless the signal fires first. */
export async function wait(ms: number, signal: AbortSignal | undefined): Promise<void> {
  if (signal?.aborted) return;
  const { promise, resolve } = Promise.withResolvers<void>();
  const timer = setTimeout(resolve, Math.max(0, ms));
  const onAbort = (): void => resolve();
  signal?.addEventListener("abort", onAbort, { once: true });
  await promise;
  clearTimeout(timer);
  signal?.removeEventListener("abort", onAbort);
}
