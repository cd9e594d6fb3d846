import { getHeapStatistics } from "node:v8";

/** Watched hosts may use a third of the heap above this reserve, or a sixth of the whole heap if that is more. */
const reservedBytes = 128 * 1024 * 1024;
/** The memory of a watched host that is down, with its record and its alert. A healthy host needs a fifth of that. */
const watchedHostBytes = 6_500;

/** The limit of the records in a cluster, which is the same on all members. */
export const recordsMax = 250_000;

/** Returns how many hosts fit in a heap of this size. At the limit, hosts that cannot be down give way to machines. */
export function watchedHostsMax(heapBytes: number = getHeapStatistics().heap_size_limit): number {
  const bytes = Math.max((heapBytes - reservedBytes) / 3, heapBytes / 6);
  return Math.min(recordsMax, Math.floor(bytes / watchedHostBytes));
}

/** Returns how many reporting hosts a broker tracks, at about 300 bytes each. They include hosts that other brokers watch. */
export function heardHostsMax(): number {
  return 2 * watchedHostsMax();
}
