import { KeySpace } from "./keys/key-space.ts";
import type { ServersOptions } from "./options.ts";
import { addedCommands } from "./servers/permission-check.ts";
import { assertAllowed, assertRequiredCommands } from "./servers/required-commands.ts";
import type { RedisLayout } from "./servers/store-marks.ts";
import { WriteGuard, type WritePolicy } from "./servers/write-guard.ts";
import { withServers } from "./with-servers.ts";

const probeMsMax = 5_000;

/**
 * Returns the reasons why a store with these options would refuse writes to its servers. It changes no keys and no settings.
 *
 * @throws {StoreError} STORE_UNUSABLE if the store would not open; STORE_UNAVAILABLE if the servers cannot be reached
 */
export function checkServers(
  options: ServersOptions,
  store: WritePolicy & { readonly layout?: RedisLayout | undefined; readonly prefix: string },
): Promise<string[]> {
  const { layout = "packed", prefix } = store;
  return withServers(options, layout, async (servers) => {
    const guard = new WriteGuard(store, { servers, isPrimary: async () => false });
    await guard.look();
    const probed = { servers, keys: new KeySpace(prefix), layout, copies: guard.copies };
    for (const primary of servers.primaries()) {
      if (layout === "packed")
        await assertAllowed(servers, primary, addedCommands(`${probed.keys.probe(primary.tag)}:none`));
      await assertRequiredCommands(probed, primary, AbortSignal.timeout(probeMsMax));
    }
    return guard.refusals;
  });
}
