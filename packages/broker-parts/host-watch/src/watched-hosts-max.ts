import { getHeapStatistics } from "node:v8";

/** Watched hosts may use a quarter of the heap above this reserve, or an eighth of the whole heap if that is more. */
const reservedBytes = 128 * 1024 * 1024;
/** Estimated memory per watched host, including its rhythm, its state series, and the alert that it has once it is silent. */
const watchedHostBytes = 8_000;
const watchedMax = 100_000;

/** Returns how many hosts fit in a heap of this size. At the limit, hosts that cannot be down give way to machines. */
export function watchedHostsMax(heapBytes: number = getHeapStatistics().heap_size_limit): number {
  const bytes = Math.max((heapBytes - reservedBytes) / 4, heapBytes / 8);
  return Math.min(watchedMax, Math.floor(bytes / watchedHostBytes));
}

/** Returns how many reporting hosts a broker tracks, at about 400 bytes each. They include hosts that other brokers watch. */
export function heardHostsMax(): number {
  return Math.min(watchedMax, 2 * watchedHostsMax());
}
