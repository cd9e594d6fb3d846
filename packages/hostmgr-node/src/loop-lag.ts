import { monitorEventLoopDelay } from "node:perf_hooks";

/** How often the delay of the event loop is sampled, in milliseconds. Each sample wakes the process. */
const resolutionMs = 50;

/** Measures how long the event loop is blocked. */
export interface LoopLag extends Disposable {
  /** The longest delay since the last call, in milliseconds. */
  read(): number;
}

/** Starts measuring. Does not keep the process running. */
export function watchLoopLag(): LoopLag {
  const delays = monitorEventLoopDelay({ resolution: resolutionMs });
  delays.enable();
  return {
    read(): number {
      const { max } = delays;
      delays.reset();
      return Math.max(0, max / 1e6 - resolutionMs);
    },
    [Symbol.dispose](): void {
      delays.disable();
    },
  };
}
