import process from "node:process";
import { setFlagsFromString } from "node:v8";

// V8 prints an error for a flag that it does not know, so these flags are set only on versions that are known to have them.
const nodeMajor = Number.parseInt(process.versions.node, 10);
const canTuneBuffers = nodeMajor >= 24 && nodeMajor <= 26;
const canTuneScavenger = nodeMajor === 24;
const combinedLimitFlag = "external-memory-accounted-in-global-limit";

/**
 * Sets the flags of V8's garbage collector that can change at run time. Call it after startup: once a flag has changed, Node
 * compiles its built-in modules instead of loading them from its code cache.
 */
export function tuneGarbageCollection(): void {
  // Pretenuring makes V8 allocate directly in the old generation at call sites whose earlier arrays were long-lived, as some are
  // during startup. The arrays of every batch then keep their elements alive until the next full collection. Under full load,
  // young-generation collections took 150 ms of CPU time per second with pretenuring, and 40 ms without.
  setFlagsFromString("--no-allocation-site-pretenuring");
  // By default the heap of each thread may grow to four times its live objects before the next full collection.
  setFlagsFromString("--heap-growing-percent=50");
  // Reset the flag, because it would override the smaller limit of worker threads. The main thread's heap is already sized.
  setFlagsFromString("--max-semi-space-size=0");
  if (!canTuneBuffers) return;
  // By default new buffers count against the heap's own room to grow. A broker that copied data then ran a full collection for every
  // 36 MB of buffers, which took 40 % of its CPU time. With this flag, heap and buffers may grow by half of their combined size.
  setFlagsFromString(`--${combinedLimitFlag}`);
  // The young generation is already sized, so this only makes V8 collect it after 16 MiB of new buffers instead of 128.
  if (canTuneScavenger) setFlagsFromString("--scavenger-max-new-space-capacity-mb=4");
}

/** Just above the growth of off-heap memory at which V8 starts a collection. */
const nudgeBytes = 65 * 1024 * 1024;

/**
 * Starts a mostly incremental collection that also returns free pages to the operating system. V8 otherwise keeps them, up to
 * six times the size of the young generation.
 */
export function beginReturningCollection(): void {
  // V8 has no API for this. A collection returns pages if this flag is set when it starts, and a large off-heap allocation starts
  // one. The buffer is never written to, so it uses no physical memory.
  setFlagsFromString("--optimize-for-size");
  if (canTuneBuffers) setFlagsFromString(`--no-${combinedLimitFlag}`);
  try {
    new ArrayBuffer(nudgeBytes).transfer(0);
  } catch {
    // The allocation failed, which also starts a collection.
  } finally {
    setFlagsFromString("--no-optimize-for-size");
    if (canTuneBuffers) setFlagsFromString(`--${combinedLimitFlag}`);
  }
}
