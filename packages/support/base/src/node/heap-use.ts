import process from "node:process";
import { getHeapSpaceStatistics, getHeapStatistics } from "node:v8";

/**
 * Returns the used share of this thread's old generation, including garbage. In a small heap, that is full well before the whole heap is.
 * V8 reports only the limit of the whole, which includes three semi-spaces.
 *
 * @param furtherBytes - are counted as used
 */
export function oldGenerationUse(furtherBytes = 0): number {
  const flags = [process.env.NODE_OPTIONS, ...process.execArgv].join(" ");
  const semiSpaceMiB = Number(/.*--max-semi-space-size=(\d+)/.exec(flags)?.[1] ?? 0);
  const usedBytes = getHeapSpaceStatistics()
    .filter((space) => !space.space_name.startsWith("new_"))
    .reduce((sum, space) => sum + space.space_used_size, 0);
  return (usedBytes + furtherBytes) / (getHeapStatistics().heap_size_limit - 3 * semiSpaceMiB * 2 ** 20);
}
