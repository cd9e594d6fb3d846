import { getHeapStatistics } from "node:v8";

/** What the program, queries, rules and garbage need of the heap, however few hosts there are. */
const reservedBytes = 144 * 1024 * 1024;

/** What may be in memory of what the store knows of hosts, in bytes: half of the heap that is not reserved, at least an eighth of all. */
export function hostBytesMax(heapBytes: number = getHeapStatistics().heap_size_limit): number {
  return Math.floor(Math.max((heapBytes - reservedBytes) / 2, heapBytes / 8));
}

/** What series of remote write and OTLP add to a generation of LevelDB's journal at most, in bytes. */
export function scrapeBytesMax(): number {
  return Math.min(hostBytesMax() / 2, 2 ** 30);
}

/** The share of the heap that hosts take which are written to in Redis, as its inverse; what one takes, and how many there are at most. */
const writtenShare = 8;
const writtenHostBytes = 2_500;
const writtenMax = 200_000;

/** Hosts whose series are remembered for writes to Redis; one more costs a question each time it is written to. */
export function rememberedHostsMax(heapBytes: number = getHeapStatistics().heap_size_limit): number {
  return Math.min(writtenMax, Math.floor(heapBytes / writtenShare / writtenHostBytes));
}
