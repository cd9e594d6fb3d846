/** Timers aim at this time after a multiple of their period, because they may fire a millisecond early. */
const marginMs = 2;

/**
 * Returns the delay of a periodic timer, shortened by up to a quarter so that it comes to fire together with the others. Most of what a
 * short task costs an idle process is waking up for it.
 */
export function alignedDelayMs(periodMs: number, monotonicNowMs: number = performance.now()): number {
  const gridMs = Math.min(periodMs, 1_000);
  const lateMs = ((monotonicNowMs + periodMs) % gridMs) - marginMs;
  return lateMs > 0 ? periodMs - Math.floor(Math.min(lateMs, gridMs / 4)) : periodMs;
}

/** As `setInterval`, with {@link alignedDelayMs}. It does not keep the process alive. @returns a function that ends it */
export function alignedInterval(callback: () => void, periodMs: number): () => void {
  let timer: NodeJS.Timeout;
  const arm = (): void => {
    timer = setTimeout(() => {
      arm();
      callback();
    }, alignedDelayMs(periodMs)).unref();
  };
  arm();
  return () => clearTimeout(timer);
}
