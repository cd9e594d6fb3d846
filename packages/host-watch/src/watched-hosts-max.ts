import { getHeapStatistics } from "node:v8";

/** Watched hosts may take an eighth of the heap. */
const heapDivisor = 8;
/** With its rhythm, its series of states, and the alert that it has once it is silent. */
const watchedHostBytes = 8_000;
const watchedMax = 100_000;

/** How many hosts can be watched: fewer where the heap is small. Beyond, the host that has been silent longest is forgotten. */
export function watchedHostsMax(heapBytes: number = getHeapStatistics().heap_size_limit): number {
  return Math.min(watchedMax, Math.floor(heapBytes / heapDivisor / watchedHostBytes));
}
