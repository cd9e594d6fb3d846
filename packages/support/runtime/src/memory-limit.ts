import { readFileSync } from "node:fs";
import { totalmem } from "node:os";

/** Returns the memory available to the process: the container's limit, or else the machine's memory. */
export function memoryLimitBytes(): number {
  return Math.min(process.constrainedMemory() || Number.POSITIVE_INFINITY, totalmem());
}

/**
 * Returns the resident memory of this process, without mapped files, which the kernel can reclaim. Outside Linux it includes
 * them.
 */
export function privateMemoryBytes(): number {
  try {
    return 1_024 * Number(/^RssAnon:\s*(\d+)/m.exec(readFileSync("/proc/self/status", "latin1"))![1]);
  } catch {
    return residentMemoryBytes();
  }
}

let lastResidentBytes = 0;

/** Returns the resident memory of this process. Measuring needs a file descriptor, and without one it returns the last result. */
export function residentMemoryBytes(): number {
  try {
    lastResidentBytes = process.memoryUsage.rss();
  } catch {
    // An outdated figure is better than a failure of the heartbeat or the timer that asks for it.
  }
  return lastResidentBytes;
}
