/** Reads the commands of a log store at the start of a node. */
import type { Entry, LogIndex } from "../entry.ts";
import type { LogState, LogStore } from "../log-store.ts";

const readBytes = 1 << 20;
/** The number of entries in one step of the search for the last command. */
const searchEntries = 16;

/** Yields the commands after the index `after` and up to `last`, in batches that are not empty. */
export async function* storedCommands(
  log: LogStore,
  after: LogIndex,
  last: LogIndex,
): AsyncGenerator<readonly Entry[], void> {
  for (let next = after + 1; next <= last; ) {
    const entries = await log.entries(next, last + 1, readBytes);
    next = entries.at(-1)!.index + 1;
    const commands = entries.filter(({ type }) => type === "command");
    if (commands.length > 0) yield commands;
  }
}

/** Returns the timestamp of the last command in a log, or 0 if it has none. */
export async function lastTimestampMs(log: LogStore, { base, lastIndex }: LogState): Promise<number> {
  for (let last = lastIndex; last > base.index; last -= searchEntries) {
    let found: Entry | undefined;
    for await (const commands of storedCommands(log, Math.max(base.index, last - searchEntries), last)) {
      found = commands.at(-1);
    }
    if (found !== undefined) return found.timestampMs;
  }
  return 0;
}
