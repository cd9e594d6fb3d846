import { StoreError } from "@mon/store";
import { KeySpace } from "./keys/key-space.ts";
import { type ResolvedServersOptions, resolveServersOptions, type ServersOptions } from "./options.ts";
import { ask } from "./servers/administration.ts";
import { assertAllowed, assertRequiredCommands } from "./servers/required-commands.ts";
import type { RedisLayout } from "./servers/store-marks.ts";
import { discoverTopology } from "./servers/topology-source.ts";
import { WriteGuard, type WritePolicy } from "./servers/write-guard.ts";
import { isCertificateError } from "./wire/certificate-error.ts";
import { withServers } from "./with-servers.ts";

const probeMsMax = 5_000;

/**
 * Returns the reasons why a store with these options would refuse writes to its servers. It changes no keys and no settings.
 *
 * @throws {StoreError} STORE_UNUSABLE if the store would not open; STORE_UNAVAILABLE if the servers cannot be reached
 */
export async function checkServers(
  options: ServersOptions,
  store: WritePolicy & { readonly layout?: RedisLayout | undefined; readonly prefix: string },
): Promise<string[]> {
  const { layout = "packed", prefix } = store;
  const resolved = resolveServersOptions(options);
  if (resolved.tls !== undefined) await assertCertificates(resolved);
  return await withServers(options, layout, async (servers) => {
    const guard = new WriteGuard(store, { servers, isPrimary: async () => false });
    await guard.look();
    const probed = { servers, keys: new KeySpace(prefix), layout, copies: guard.copies };
    for (const primary of servers.primaries()) {
      if (layout === "packed") await assertAllowed(probed, primary, resolved);
      await assertRequiredCommands(probed, primary, AbortSignal.timeout(probeMsMax));
    }
    return guard.refusals;
  });
}

/**
 * A store keeps trying a server whose certificate fails the check, because that may be replaced. Here it is an error of the configuration.
 *
 * @throws {StoreError} STORE_UNUSABLE for such a server; otherwise as {@link discoverTopology} does
 */
async function assertCertificates(options: ResolvedServersOptions): Promise<void> {
  const refuse = (error: StoreError): never => {
    throw isCertificateError(error)
      ? new StoreError("STORE_UNUSABLE", error.message, { cause: error })
      : error;
  };
  const { shards } = await discoverTopology(options).catch(refuse);
  const logins = shards.map(({ primary }) =>
    ask(primary, "server", options, (redis) => redis.info("server")),
  );
  for (const login of await Promise.allSettled(logins))
    if (login.status === "rejected" && isCertificateError(login.reason)) refuse(login.reason);
}
