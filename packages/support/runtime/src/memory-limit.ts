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
    return process.memoryUsage.rss();
  }
}
