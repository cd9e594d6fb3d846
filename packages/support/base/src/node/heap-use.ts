import { constants, type NodeGCPerformanceDetail, PerformanceObserver } from "node:perf_hooks";
import process from "node:process";
import { getHeapSpaceStatistics, getHeapStatistics } from "node:v8";

/**
 * Returns the used share of this thread's old generation, including garbage. In a small heap, that is full well before the whole heap is.
 * V8 reports only the limit of the whole, which includes three semi-spaces.
 */
export function oldGenerationUse(): number {
  const usedBytes = getHeapSpaceStatistics()
    .filter((space) => !space.space_name.startsWith("new_"))
    .reduce((sum, space) => sum + space.space_used_size, 0);
  return usedBytes / oldGenerationBytesMax();
}

/**
 * V8 starts a full collection when half of the free heap is used up, and ends it at the latest when three quarters are. A heap that
 * is 70 % live thus reaches between 85 % and 93 % with garbage alone.
 */
const garbageShare = { expected: 0.15, forgivenMax: 0.1 } as const;

/**
 * Discounts the garbage of a heap that the last full collection has left with enough room.
 *
 * @param use - the used share now
 * @param collectedUse - the same after that collection
 */
export function discountedUse(use: number, collectedUse: number): number {
  return Math.max(use - garbageShare.forgivenMax, Math.min(use, collectedUse + garbageShare.expected));
}

/** The use after this thread's last full collection or, before one was observed, at the first call. */
let collectedUse: number | undefined;

/**
 * Like {@link oldGenerationUse}, but lower while the next collection can be expected to make room. Work that ends at a high use would
 * otherwise end for its own garbage, which accumulates while the collector marks.
 *
 * @param furtherBytes - are counted as used
 */
export function oldGenerationPressure(furtherBytes = 0): number {
  if (collectedUse === undefined) {
    collectedUse = oldGenerationUse();
    observeFullCollections(() => {
      collectedUse = oldGenerationUse();
    });
  }
  return discountedUse(oldGenerationUse(), collectedUse) + furtherBytes / oldGenerationBytesMax();
}

/** Resolves when a full collection of this thread has ended, or after a time. */
export function nextFullCollection(timeoutMs: number): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      clearTimeout(timer);
      observer.disconnect();
      resolve();
    };
    const observer = observeFullCollections(end);
    const timer = setTimeout(end, timeoutMs);
  });
}

function observeFullCollections(onEnd: () => void): PerformanceObserver {
  const observer = new PerformanceObserver((list) => {
    // Node's types lack the detail of these entries.
    const entries = list.getEntries() as readonly { readonly detail?: NodeGCPerformanceDetail }[];
    if (entries.some(({ detail }) => detail?.kind === constants.NODE_PERFORMANCE_GC_MAJOR)) onEnd();
  });
  observer.observe({ type: "gc" });
  return observer;
}

function oldGenerationBytesMax(): number {
  const flags = [process.env.NODE_OPTIONS, ...process.execArgv].join(" ");
  const semiSpaceMiB = Number(/.*--max-semi-space-size=(\d+)/.exec(flags)?.[1] ?? 0);
  return getHeapStatistics().heap_size_limit - 3 * semiSpaceMiB * 2 ** 20;
}
