import { formatHostAndPort } from "@mon/base/internal";
import type { ClusterNode, ClusterOptions, RedisOptions } from "ioredis";
import type { ServersOptions } from "../options.ts";

/** A `Redis` or `Cluster` of ioredis. The type is structural, so that the client may come from another version of ioredis. */
export interface IoredisClient {
  readonly isCluster: boolean;
  readonly options: object;
}

/** The servers of a plain store. Exactly one of `client`, `url`, `sentinels` and `cluster` must be set. */
export interface PlainServersOptions extends ServersOptions {
  /**
   * A client to duplicate. The store opens its own connections with the client's addresses, credentials, database and TLS
   * settings, and with queueing and resending turned off (R10). It never uses or closes the client itself. Other options that are
   * set here take precedence.
   */
  readonly client?: IoredisClient;
}

/**
 * Replaces `client` with its settings. `client.duplicate()` would not be enough: the store also connects to single servers and
 * sentinels to inspect them, and options such as `stringNumbers` and `reconnectOnError` would change replies or resend writes.
 *
 * @throws {TypeError} if it is not an ioredis client, or has an option that the store cannot honour
 */
export function withClientSettings({ client, ...options }: PlainServersOptions): ServersOptions {
  if (client === undefined) return options;
  if (typeof client?.isCluster !== "boolean" || typeof client.options !== "object")
    throw new TypeError(
      "expected client to be a Redis or Cluster of ioredis: for any other client, set url instead",
    );
  for (const name of ["url", "sentinels", "cluster"] as const)
    if (options[name] !== undefined)
      throw new TypeError(`client and ${name} both name the servers: leave one out`);
  return {
    ...(client.isCluster ? clusterSettings(client) : serverSettings(currentOptions(client))),
    ...options,
  };
}

/** Returns the client's options with the database that it last selected. */
function currentOptions(client: IoredisClient): RedisOptions {
  // While ioredis reconnects, `prevCondition` holds the state that it will restore. A lazy client has neither field yet.
  const db: unknown = (Reflect.get(client, "prevCondition") ?? Reflect.get(client, "condition"))?.select;
  return { ...client.options, ...(typeof db === "number" && { db }) };
}

function serverSettings(options: RedisOptions): ServersOptions {
  const { sentinels, name, sentinelUsername, sentinelPassword, tls, sentinelTLS } = options;
  if (!sentinels) return { ...commonSettings(options), url: `redis://${addressOf(options, 6379)}` };
  // With Sentinel, ioredis ignores `tls` unless this option is set.
  const usesTls = Boolean(tls && options.enableTLSForSentinelMode);
  if (usesTls !== Boolean(sentinelTLS))
    throw new TypeError(
      "the client uses TLS for only one of sentinels and servers: use it for both or neither",
    );
  return {
    ...commonSettings(options),
    ...(!usesTls && { tls: false }),
    sentinels: sentinels.map((sentinel) => addressOf(sentinel, 26_379)),
    ...(name && { masterName: name }),
    ...(sentinelUsername && { sentinelUsername }),
    ...(sentinelPassword && { sentinelPassword }),
  };
}

function clusterSettings(client: IoredisClient): ServersOptions {
  const { redisOptions, ...options }: ClusterOptions = client.options;
  assertSupported(options);
  // ioredis has no accessor for the seed nodes, and `nodes()` is empty until the client connects.
  const seeds: readonly ClusterNode[] = Reflect.get(client, "startupNodes");
  const nodes = seeds.map(seedOptions);
  return {
    ...commonSettings({ ...redisOptions, ...nodes[0] }),
    cluster: nodes.map((node) => addressOf(node, 6379)),
  };
}

/** Parses a seed node, which is a port, an address, a URL or an object. */
function seedOptions(node: ClusterNode): RedisOptions {
  // ioredis takes all connection options from an object, although its type lists only host and port.
  if (typeof node === "object") return node as RedisOptions;
  if (typeof node === "number" || /^\d+$/.test(node)) return { port: Number(node) };
  const { hostname, port, username, password } = new URL(node.includes("://") ? node : `redis://${node}`);
  return {
    host: hostname.replace(/^\[|\]$/g, ""),
    ...(port && { port: Number(port) }),
    ...(username && { username: decodeURIComponent(username) }),
    ...(password && { password: decodeURIComponent(password) }),
  };
}

function commonSettings(options: RedisOptions): ServersOptions {
  assertSupported(options);
  const { username, password, db, tls, connectionName, connectTimeout } = options;
  return {
    ...(username && { username }),
    ...(password && { password }),
    ...(db && { database: db }),
    // All TLS options are passed on to `tls.connect`, including those that the type does not list.
    ...(tls && { tls: tls as NonNullable<ServersOptions["tls"]> }),
    ...(connectionName && { name: connectionName }),
    ...(connectTimeout && { connectTimeoutMs: connectTimeout }),
  };
}

/** The options that would make the client use other keys or servers than the store, each with its remedy. */
const unsupported = {
  keyPrefix: "pass a client without it, and set the store's options.prefix",
  path: "connect by TCP",
  natMap: "make the servers announce addresses that this process can reach",
  Connector: "set url, sentinels or cluster instead",
  useSRVRecords: "list the nodes in cluster instead",
};

function assertSupported(options: object): void {
  for (const [name, remedy] of Object.entries(unsupported))
    if (Reflect.get(options, name))
      throw new TypeError(`the client's option ${name} is not supported: ${remedy}`);
}

function addressOf(
  { host = "127.0.0.1", port }: Pick<RedisOptions, "host" | "port">,
  defaultPort: number,
): string {
  return formatHostAndPort({ host, port: port ?? defaultPort });
}
