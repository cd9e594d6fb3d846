import { getHeapStatistics } from "node:v8";

/** Watched hosts may take a quarter of the heap beyond this, and an eighth of a smaller one. */
const reservedBytes = 128 * 1024 * 1024;
/** With its rhythm, its series of states, and the alert that it has once it is silent. */
const watchedHostBytes = 8_000;
const watchedMax = 100_000;

/** How many hosts can be watched: fewer where the heap is small. Beyond, the host that has been silent longest is forgotten. */
export function watchedHostsMax(heapBytes: number = getHeapStatistics().heap_size_limit): number {
  const bytes = Math.max((heapBytes - reservedBytes) / 4, heapBytes / 8);
  return Math.min(watchedMax, Math.floor(bytes / watchedHostBytes));
}

/** How many hosts a broker remembers having heard, at some 400 bytes each. Other brokers may watch them. */
export function heardHostsMax(): number {
  return Math.min(watchedMax, 2 * watchedHostsMax());
}
