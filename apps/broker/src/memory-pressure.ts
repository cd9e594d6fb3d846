import {
  areLongQueriesPaused,
  nextFullCollection,
  oldGenerationPressure,
  oldGenerationUse,
  pauseLongWork,
} from "@mon/base/node";
import { heapUseMax } from "@mon/query-node";
import { alignedInterval, memoryLimitBytes, privateMemoryBytes } from "@mon/runtime";
import { beginReturningCollection } from "./garbage-collection.ts";

/** The process is under pressure above this fraction of its memory limit. The rest is for peaks and the page cache. */
const pressureShare = 3 / 5;
/** Under pressure, a collection starts each time the process has grown by this fraction of its limit. */
const growthShare = 1 / 16;
/** Close to the limit, a collection starts sooner: when the process has used this fraction of its remaining memory. */
const headroomShare = 1 / 4;
/** The minimum growth between two collections, as a fraction of the limit. It keeps a full process from collecting continuously. */
const growthShareMin = 1 / 64;
const checkMs = 250;
/**
 * Under pressure, a collection is also repeated without growth, after one check for each of this many bytes in use: 11 s for 350 MiB.
 * The last one may have met a large query, or a collection that was already running, and then returned nothing.
 */
const repeatBytesPerCheck = 8 * 1024 * 1024;
/** While the heap is full, collections are repeated this many times as often. */
const fullHeapSpeedUp = 8;

/**
 * Decides when to start a collection that returns memory to the operating system. V8 sees only its own heap, so it lets garbage
 * accumulate and keeps the pages of its peak, even while worker threads and off-heap buffers fill the container.
 */
export class MemoryPressure {
  readonly #limitBytes: number;
  /** The lowest memory usage since the last collection began. */
  #leastBytes = 0;
  /** The checks since the last collection began. */
  #checks = 0;

  constructor(limitBytes: number) {
    this.#limitBytes = limitBytes;
  }

  /**
   * Returns whether to start a collection now. Call it four times a second.
   *
   * @param isHeapFull - whether queries are being paused or refused, perhaps only for garbage
   */
  shouldCollect(privateBytes: number, isHeapFull = false): boolean {
    const limitBytes = this.#limitBytes;
    const growthBytes = Math.max(
      growthShareMin * limitBytes,
      Math.min(growthShare * limitBytes, headroomShare * (limitBytes - this.#leastBytes)),
    );
    const isRepeatDue = ++this.#checks * repeatBytesPerCheck >= privateBytes;
    const isDue =
      (isHeapFull && this.#checks * repeatBytesPerCheck * fullHeapSpeedUp >= privateBytes) ||
      (privateBytes > pressureShare * limitBytes &&
        (isRepeatDue || privateBytes > this.#leastBytes + growthBytes));
    if (isDue) this.#checks = 0;
    if (isDue || privateBytes < this.#leastBytes) this.#leastBytes = privateBytes;
    return isDue;
  }
}

/** Above this fraction of the process's memory limit, queries are ended as if the heap were full. */
const queriesShareMax = 0.95;
let limitBytes: number | undefined;

/**
 * Returns the used share of the heap, or one that ends all queries but rules if the whole process is close to its limit.
 *
 * @param furtherBytes - are counted as used
 */
export function memoryUse(furtherBytes = 0): number {
  limitBytes ??= memoryLimitBytes();
  const isNearLimit = privateMemoryBytes() + furtherBytes > queriesShareMax * limitBytes;
  return Math.max(oldGenerationPressure(furtherBytes), isNearLimit ? heapUseMax.rules : 0);
}

/**
 * Above this fraction of the limit, long reads wait for each collection. A collection takes seconds on busy cores, and a read produces up
 * to 100 MB of garbage a second. The wait is limited, because other brokers give up on a read after five seconds.
 */
const collectionPause = { share: 3 / 4, msMax: 2_000 } as const;

/** Checks the memory of this process regularly, and starts a collection when it is under pressure. */
export function returnMemoryUnderPressure(): void {
  const bytesMax = memoryLimitBytes();
  const pressure = new MemoryPressure(bytesMax);
  alignedInterval(() => {
    const isHeapFull = areLongQueriesPaused() || oldGenerationUse() > heapUseMax.unpaused;
    const privateBytes = privateMemoryBytes();
    if (!pressure.shouldCollect(privateBytes, isHeapFull)) return;
    if (privateBytes > collectionPause.share * bytesMax) void pauseUntilCollected();
    beginReturningCollection();
  }, checkMs);
}

async function pauseUntilCollected(): Promise<void> {
  using _pause = pauseLongWork();
  await nextFullCollection(collectionPause.msMax);
}
