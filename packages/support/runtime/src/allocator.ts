import { memoryLimitBytes } from "./memory-limit.ts";

/**
 * Environment variables with which a broker's process is to start where the C library is glibc; others ignore them. They cannot be
 * changed later. Large messages, LevelDB's buffers and the threads of the process leave memory free in between what is still in
 * use, and glibc keeps it: 90 MiB of 200. With these it has two areas for all threads, and returns large pieces at once.
 */
export const allocatorSettings: Readonly<Record<string, string>> = {
  MALLOC_ARENA_MAX: "2",
  MALLOC_MMAP_THRESHOLD_: "262144",
  MALLOC_TRIM_THRESHOLD_: "1048576",
};

/**
 * The options of Node with which a broker's process is to start. They size V8's young generation, which takes twice this much. By
 * default it grows to 128 MiB on a large machine, and has 2 MiB in a small container, where most requests then outlive it.
 *
 * @param nodeOptions - a size that the user has set there stays, although the command line would override it
 */
export function heapFlags(
  limitBytes: number = memoryLimitBytes(),
  nodeOptions: string = process.env.NODE_OPTIONS ?? "",
): readonly string[] {
  if (/--max[-_]semi[-_]space[-_]size/.test(nodeOptions)) return [];
  const semiSpaceMiB = Math.min(16, Math.ceil(limitBytes / 128 / 2 ** 20));
  return [`--max-semi-space-size=${semiSpaceMiB}`];
}
