import { KeySpace } from "./keys/key-space.ts";
import { resolveServersOptions, type ServersOptions } from "./options.ts";
import { PlainServers } from "./plain/plain-servers.ts";
import { openServers } from "./servers/redis-servers.ts";
import { commandsOf, type ServerCommands } from "./servers/server-commands.ts";
import type { RedisLayout } from "./servers/store-marks.ts";
import { newestMark } from "./servers/write-marks.ts";

/**
 * Reads when a store was last open, according to the primary with the oldest data. An open store records that about every ten
 * seconds. This function writes no keys.
 *
 * @returns milliseconds since the Unix epoch, or 0 if a primary has no record of the store
 * @throws {StoreError} if the servers cannot be read
 */
export async function readLastUse(
  options: ServersOptions,
  { layout, prefix }: { readonly layout?: RedisLayout | undefined; readonly prefix: string },
): Promise<number> {
  const keys = new KeySpace(prefix);
  const servers =
    layout === "plain"
      ? new PlainServers(resolveServersOptions(options), Date.now)
      : await openServers(options);
  try {
    if (servers instanceof PlainServers) await servers.open();
    const commands: ServerCommands = servers instanceof PlainServers ? servers : commandsOf(servers);
    const marks = commands.primaries().map(({ tag }) => newestMark(commands, tag, keys.written(tag)));
    return Math.min(...(await Promise.all(marks)));
  } finally {
    await servers.close();
  }
}
