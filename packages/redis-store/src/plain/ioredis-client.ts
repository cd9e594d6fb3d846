import { Cluster, Redis } from "ioredis";
import type { ResolvedServersOptions } from "../options.ts";
import { defaultUser, type ServerAddress } from "../wire/link.ts";
import { tlsOptionsTo } from "../wire/tls-options.ts";
import { resolveUnknownEndpoints } from "./unknown-endpoints.ts";

/** The interval of the periodic refresh of a cluster's slots, in milliseconds. */
const slotsRefreshIntervalMs = 2_000;

/**
 * Creates the ioredis client for a deployment; it is not connected yet, and one for a single primary needs {@link aim} first. The client never sends a command again on a new
 * connection, because WAIT would then count replicas for writes that this connection has not made (R10).
 *
 * @param retryDelayMs - returns the wait before the next attempt to connect, or null to give up
 */
export function createClient(
  options: ResolvedServersOptions,
  retryDelayMs: () => number | null,
): Redis | Cluster {
  const { endpoint, username, password, tls } = options;
  const common = {
    ...((username ?? password) !== undefined && {
      username: username ?? defaultUser,
      password: password ?? "",
    }),
    ...(tls && { tls }),
    db: options.database,
    connectionName: options.name,
    protocol: 2,
    lazyConnect: true,
    disableClientInfo: true,
    // The ready check would delay commands while a server loads its data.
    enableReadyCheck: false,
    autoResendUnfulfilledCommands: false,
    maxRetriesPerRequest: 0,
    connectTimeout: options.connectTimeoutMs,
    // A server that hangs does not close its end of the connection.
    disconnectTimeout: 0,
  } as const;
  switch (endpoint.deployment) {
    case "standalone":
    case "sentinel":
      return new Redis({
        ...common,
        enableOfflineQueue: false,
        retryStrategy: retryDelayMs,
      });
    case "cluster":
      return resolveUnknownEndpoints(
        new Cluster(
          endpoint.nodes.map((address) => ({ ...address })),
          {
            redisOptions: common,
            lazyConnect: true,
            enableOfflineQueue: false,
            // Without the ready check, the available slots stay usable while other slots are down.
            enableReadyCheck: false,
            clusterRetryStrategy: retryDelayMs,
            slotsRefreshInterval: slotsRefreshIntervalMs,
            // Certificates are checked against host names, so these must not be replaced by their addresses.
            dnsLookup: (hostname, callback) => callback(null, hostname),
          },
        ),
      ).on("+node", (node: Redis) =>
        aim(node, { host: node.options.host!, port: node.options.port! }, options),
      );
  }
}

/** Sets the server that a client next connects to. */
export function aim(
  redis: Redis,
  address: ServerAddress,
  { tls }: Pick<ResolvedServersOptions, "tls">,
): void {
  Object.assign(redis.options, address, tls && { tls: tlsOptionsTo(address.host, tls) });
}
