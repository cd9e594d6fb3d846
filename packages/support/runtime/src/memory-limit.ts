import { readFileSync } from "node:fs";
import { totalmem } from "node:os";

/** What the process may have: the container's limit where there is one. */
export function memoryLimitBytes(): number {
  return Math.min(process.constrainedMemory() || Number.POSITIVE_INFINITY, totalmem());
}

/** The resident memory of this process without mapped files, which the kernel can take back. Other systems than Linux count those too. */
export function privateMemoryBytes(): number {
  try {
    return 1_024 * Number(/^RssAnon:\s*(\d+)/m.exec(readFileSync("/proc/self/status", "latin1"))![1]);
  } catch {
    return process.memoryUsage.rss();
  }
}
