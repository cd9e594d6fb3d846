import { availableParallelism } from "node:os";
import { memoryLimitBytes } from "./memory-limit.ts";

/**
 * Environment variables that tune glibc's allocator for a broker. They must be set before the process starts, and other C
 * libraries ignore them. Large messages, LevelDB's buffers and threads fragment the heap, and by default glibc keeps the free
 * gaps: 90 MiB out of 200. With these settings it uses two arenas for all threads, and returns large allocations immediately.
 */
export const allocatorSettings: Readonly<Record<string, string>> = {
  MALLOC_ARENA_MAX: "2",
  MALLOC_MMAP_THRESHOLD_: "262144",
  MALLOC_TRIM_THRESHOLD_: "1048576",
};

/** Up to this memory limit, the allocator is tuned for size. */
const smallLimitBytesMax = 2 ** 30;

/**
 * Returns the {@link allocatorSettings} for a memory limit. An arena rarely shrinks, so each peak of short-lived buffers stays
 * resident. With a small limit there is therefore one arena, and it does not grow for buffers of 16 KiB or more.
 */
export function allocatorSettingsFor(
  limitBytes: number = memoryLimitBytes(),
): Readonly<Record<string, string>> {
  if (limitBytes > smallLimitBytesMax) return allocatorSettings;
  return { ...allocatorSettings, MALLOC_ARENA_MAX: "1", MALLOC_MMAP_THRESHOLD_: "16384" };
}

/**
 * Returns the Node flags that size V8's young generation for a broker; it takes twice the semi-space size. By default it grows
 * to 128 MiB on a large machine, and has only 2 MiB in a small container, where most requests then survive into the old
 * generation.
 *
 * @param nodeOptions - the value of NODE_OPTIONS; if it sets a size, no flag is returned, since a flag would override it
 */
export function heapFlags(
  limitBytes: number = memoryLimitBytes(),
  nodeOptions: string = process.env.NODE_OPTIONS ?? "",
): readonly string[] {
  if (/--max[-_]semi[-_]space[-_]size/.test(nodeOptions)) return [];
  const semiSpaceMiB = Math.min(16, Math.ceil(limitBytes / 128 / 2 ** 20));
  return [`--max-semi-space-size=${semiSpaceMiB}`];
}

/** The number of threads that Node gives V8 for compiling and for collecting garbage, however many cores there are. */
const defaultPoolSize = 4;

/**
 * Returns the Node flag that leaves one core to the main thread. On a small machine, V8's background threads would otherwise preempt
 * a query in order to optimize its code.
 *
 * @param nodeOptions - the value of NODE_OPTIONS; if it sets a size, no flag is returned
 */
export function threadFlags(
  cores: number = availableParallelism(),
  nodeOptions: string = process.env.NODE_OPTIONS ?? "",
): readonly string[] {
  if (cores > defaultPoolSize || /--v8[-_]pool[-_]size/.test(nodeOptions)) return [];
  return [`--v8-pool-size=${Math.max(1, cores - 1)}`];
}

/** Returns all Node flags of a broker on this machine. */
export function brokerFlags(): readonly string[] {
  return [...heapFlags(), ...threadFlags()];
}
