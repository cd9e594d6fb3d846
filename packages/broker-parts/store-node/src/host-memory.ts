import { getHeapStatistics } from "node:v8";

/** The heap that the program, queries, rules and garbage need, regardless of the number of hosts. */
const reservedBytes = 144 * 1024 * 1024;

/** Returns the memory budget for the store's host data, in bytes: half of the unreserved heap, but at least an eighth of the heap. */
export function hostBytesMax(heapBytes: number = getHeapStatistics().heap_size_limit): number {
  return Math.floor(Math.max((heapBytes - reservedBytes) / 2, heapBytes / 8));
}

/** Returns the maximum bytes that series of remote write and OTLP may add to one generation of the journal. */
export function scrapeBytesMax(): number {
  return Math.min(hostBytesMax() / 2, 2 ** 30);
}

/** The cache of hosts for writes in the plain layout takes 1/8 of the heap, at about 2,500 bytes for each host, up to 200,000 hosts. */
const writtenShare = 8;
const writtenHostBytes = 2_500;
const writtenMax = 200_000;

/** Returns how many hosts have their series cached for writes in the plain layout. Each write to an uncached host costs an extra request. */
export function rememberedHostsMax(heapBytes: number = getHeapStatistics().heap_size_limit): number {
  return Math.min(writtenMax, Math.floor(heapBytes / writtenShare / writtenHostBytes));
}
