import { escapeGlob } from "../keys/glob.ts";
import type { ServerCommands } from "./server-commands.ts";

/** The number of keys that one step examines, which takes the server less than a millisecond. */
const keysPerStep = 500;

/**
 * Yields the keys with a prefix, one primary after another. A key may be repeated, and one that a reshard moves may be missed.
 *
 * @throws {StoreError} STORE_UNAVAILABLE
 */
export async function* scanKeys(
  servers: ServerCommands,
  prefix: string,
  signal: AbortSignal | undefined,
  count: number = keysPerStep,
): AsyncGenerator<readonly string[]> {
  const pattern = ["MATCH", `${escapeGlob(prefix)}*`, "COUNT", count];
  for (const { tag } of servers.primaries()) {
    let cursor = "0";
    do {
      signal?.throwIfAborted();
      const [reply] = await servers.read(tag, [["SCAN", cursor, ...pattern]]);
      const [next, keys] = reply as [string, string[]];
      cursor = next;
      yield keys;
    } while (cursor !== "0");
  }
}
