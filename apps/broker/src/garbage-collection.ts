import { setFlagsFromString } from "node:v8";

/**
 * Sets the flags of V8's garbage collector that can change at run time. To be called after the start: once a flag has changed, Node
 * compiles its own modules instead of taking them from its cache.
 */
export function tuneGarbageCollection(): void {
  // V8 allocates arrays in the old generation when those made in the same place have lived long, as some do while a broker starts.
  // Those of every batch then keep their elements alive until the next full collection. Under full load, collections of the young
  // generation took 150 ms of processor time a second with this pretenuring, and take 40 without.
  setFlagsFromString("--no-allocation-site-pretenuring");
  // By default the heap of each thread may grow to four times its live objects before the next full collection.
  setFlagsFromString("--heap-growing-percent=50");
  // The main thread has its young generation by now. The flag would override the smaller limit that worker threads ask for.
  setFlagsFromString("--max-semi-space-size=0");
}

/** More than V8 lets memory outside of its heap grow by before it begins a collection. */
const nudgeBytes = 65 * 1024 * 1024;

/**
 * Has V8 begin a collection that also returns free pages, which it otherwise keeps for itself: up to six times the size of the young
 * generation. Most of it happens in small steps.
 */
export function beginReturningCollection(): void {
  // V8 has no call for it. A collection returns pages when this flag is set as it begins, and memory that grows begins one. Nothing
  // is written to that memory, so that it takes none.
  setFlagsFromString("--optimize-for-size");
  try {
    new ArrayBuffer(nudgeBytes).transfer(0);
  } catch {
    // The system gives no more memory, which begins a collection as well.
  } finally {
    setFlagsFromString("--no-optimize-for-size");
  }
}
