/**
 * Waking an idle process costs more than most periodic tasks do. Such tasks therefore run at common instants, and their messages to one
 * broker share a packet.
 */

/** The spacings of the common instants, in milliseconds. */
const gridsMs = [1_000, 500, 250, 100] as const;
/** A timer may fire this much too early. */
const earlyMs = 2;

/** Returns the delay to the common instant that is nearest to the end of a period. It differs from the period by at most half of that. */
export function alignedDelayMs(periodMs: number, nowMs: number = performance.now()): number {
  const gridMs = gridsMs.find((one) => periodMs >= one && periodMs % one === 0);
  return gridMs === undefined
    ? periodMs
    : Math.ceil(Math.round((nowMs + periodMs) / gridMs) * gridMs - nowMs);
}

/**
 * Like `setInterval`, at common instants. No interval is longer than the period. The timer does not keep the process alive.
 *
 * @returns a function that stops it
 */
export function repeatAligned(task: () => void, periodMs: number): () => void {
  let timer: NodeJS.Timeout;
  const arm = (): void => {
    // After a delay, shorter intervals lead back to the common instants.
    const delayMs = alignedDelayMs(periodMs);
    timer = setTimeout(run, delayMs > periodMs + earlyMs ? 0.75 * periodMs : delayMs).unref();
  };
  const run = (): void => {
    arm();
    task();
  };
  arm();
  return () => clearTimeout(timer);
}
