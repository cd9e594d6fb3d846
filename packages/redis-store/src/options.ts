import type { ServerAddress } from "./wire/link.ts";
import type { TlsOptions } from "./wire/tls-options.ts";

/**
 * The Redis servers and the settings of the connections to them. Exactly one of `url`, `sentinels` and `cluster` must be set. It
 * selects the kind of deployment, which is verified against the servers.
 */
export interface ServersOptions {
  /** A single server: `redis://user:password@host:6379/0`, or `rediss://` for TLS. User and password are percent-encoded. */
  readonly url?: string;
  /** Addresses of sentinels, as `host:26379`. List several, because any of them may be down. Requires `masterName`. */
  readonly sentinels?: readonly string[];
  /** The name under which the sentinels monitor the primary. */
  readonly masterName?: string;
  /** Seed nodes of a cluster, as `host:6379`. List several, because any of them may be down. The others are discovered. */
  readonly cluster?: readonly string[];
  /** The ACL user. Without it, `password` is the server's `requirepass`. It must not also be set in `url`. */
  readonly username?: string;
  readonly password?: string;
  /** The ACL user for sentinels, which have their own users and passwords. By default there is none. */
  readonly sentinelUsername?: string;
  readonly sentinelPassword?: string;
  /** The database number. Default 0, which is the only database of a cluster. It must not also be set in `url`. */
  readonly database?: number;
  /** Enables TLS, also to sentinels: `true`, or certificates in the form that Node's `tls` accepts. */
  readonly tls?: boolean | TlsOptions;
  /** The connection name that CLIENT LIST shows, without spaces. Default `mon`. */
  readonly name?: string;
  /**
   * The number of write connections to each server, and also of read connections. Default 1. Slots are spread over them. One
   * connection can saturate a server, so more help only if a single socket is the bottleneck, as with TLS to a server with many
   * cores.
   */
  readonly connectionsPerNode?: number;
  /** Timeout for connecting and authenticating. Default 5,000 ms. */
  readonly connectTimeoutMs?: number;
  /**
   * How long a server may send nothing while a reply is pending. Default 5,000 ms. After that the connection is closed, and the
   * outcome of its pending commands is unknown. A value below the duration of a slow fsync or fork disconnects healthy servers. A
   * high value blocks writers for longer when a server hangs.
   */
  readonly commandTimeoutMs?: number;
  /** Timeout of the WAIT for replicas. Default 1,000 ms. It must be less than `commandTimeoutMs`. */
  readonly waitTimeoutMs?: number;
  /** Limit on the bytes of unanswered commands for each server. Default 32 MiB. Further commands get a retryable error. */
  readonly inFlightBytesMax?: number;
  /** Maximum size of a bulk string in a reply. Default 64 MiB. */
  readonly bulkBytesMax?: number;
  /** The initial delay before reconnecting. Default 50 ms. It doubles after each failure, with up to 50% jitter. */
  readonly reconnectDelayMsMin?: number;
  /** The maximum delay before reconnecting. Default 2,000 ms. */
  readonly reconnectDelayMsMax?: number;
  /** The number of consecutive failures that opens a server's circuit breaker. Default 5. */
  readonly breakerFailures?: number;
  /** How long a circuit breaker stays open before it allows one attempt. Default 1,000 ms. */
  readonly breakerOpenMs?: number;
  /** How many times one batch is resent after MOVED, ASK or TRYAGAIN. Default 8. */
  readonly redirectionsMax?: number;
  /** The interval of the periodic refresh of the topology and the server facts. Default 30,000 ms. */
  readonly refreshIntervalMs?: number;
}

/** The kind of deployment, and the addresses to connect to first. */
export type Endpoint =
  | { readonly deployment: "standalone"; readonly address: ServerAddress }
  | {
      readonly deployment: "sentinel";
      readonly sentinels: readonly ServerAddress[];
      readonly masterName: string;
    }
  | { readonly deployment: "cluster"; readonly nodes: readonly ServerAddress[] };

type Numbers = {
  -readonly [K in keyof ServersOptions as NonNullable<ServersOptions[K]> extends number
    ? K
    : never]-?: number;
};

/** Options with defaults applied and addresses parsed. */
export interface ResolvedServersOptions extends Readonly<Numbers> {
  readonly endpoint: Endpoint;
  readonly username: string | undefined;
  readonly password: string | undefined;
  readonly sentinelUsername: string | undefined;
  readonly sentinelPassword: string | undefined;
  readonly tls: TlsOptions | undefined;
  readonly name: string;
}

const MiB = 1024 * 1024;

/** The default values of {@link ServersOptions}. */
export const serversDefaults: Readonly<Numbers & { name: string }> = Object.freeze({
  database: 0,
  name: "mon",
  connectionsPerNode: 1,
  connectTimeoutMs: 5000,
  commandTimeoutMs: 5000,
  waitTimeoutMs: 1000,
  inFlightBytesMax: 32 * MiB,
  bulkBytesMax: 64 * MiB,
  reconnectDelayMsMin: 50,
  reconnectDelayMsMax: 2000,
  breakerFailures: 5,
  breakerOpenMs: 1000,
  redirectionsMax: 8,
  refreshIntervalMs: 30_000,
});

const ranges: Readonly<Record<keyof Numbers, readonly [min: number, max: number]>> = {
  database: [0, 1_000_000],
  connectionsPerNode: [1, 64],
  connectTimeoutMs: [1, 600_000],
  commandTimeoutMs: [1, 600_000],
  waitTimeoutMs: [1, 600_000],
  inFlightBytesMax: [1024, 1024 * MiB],
  bulkBytesMax: [1024, 512 * MiB],
  reconnectDelayMsMin: [1, 60_000],
  reconnectDelayMsMax: [1, 600_000],
  breakerFailures: [1, 1000],
  breakerOpenMs: [1, 600_000],
  redirectionsMax: [0, 64],
  refreshIntervalMs: [10, 86_400_000],
};

/**
 * Applies defaults and parses addresses.
 *
 * @throws {RangeError} if a number is out of range; the message names the option and its value
 * @throws {TypeError} if an option is missing, set twice or not a valid address; the message never includes a password
 */
export function resolveServersOptions(options: ServersOptions): ResolvedServersOptions {
  const fromUrl = options.url === undefined ? undefined : urlParts(options.url);
  if (fromUrl !== undefined) assertNotTwice(options, fromUrl);
  const numbers: Numbers & { name: string } = { ...serversDefaults };
  for (const [name, [min, max]] of Object.entries(ranges) as [keyof Numbers, [number, number]][]) {
    const value = options[name] ?? (name === "database" ? fromUrl?.database : undefined) ?? numbers[name];
    if (!Number.isInteger(value) || value < min || value > max)
      throw new RangeError(`expected ${name} to be an integer from ${min} to ${max}, got ${value}`);
    numbers[name] = value;
  }
  if (numbers.waitTimeoutMs >= numbers.commandTimeoutMs)
    throw new RangeError(
      `expected waitTimeoutMs to be less than commandTimeoutMs, got ${numbers.waitTimeoutMs} and ${numbers.commandTimeoutMs}`,
    );
  const name = options.name ?? numbers.name;
  if (!/^[!-~]+$/.test(name))
    throw new TypeError(`expected name to be printable ASCII without spaces, got ${JSON.stringify(name)}`);
  const endpoint = endpointOf(options, fromUrl?.address);
  if (endpoint.deployment === "cluster" && numbers.database !== 0)
    throw new RangeError(`expected database 0, the only one of a cluster, got ${numbers.database}`);
  const tls = options.tls === true || fromUrl?.isEncrypted ? (options.tls ?? {}) : options.tls;
  return {
    ...numbers,
    name,
    endpoint,
    username: options.username ?? fromUrl?.username,
    password: options.password ?? fromUrl?.password,
    sentinelUsername: options.sentinelUsername,
    sentinelPassword: options.sentinelPassword,
    tls: tls === true ? {} : tls === false ? undefined : tls,
  };
}

interface UrlParts {
  readonly address: ServerAddress;
  readonly isEncrypted: boolean;
  readonly username: string | undefined;
  readonly password: string | undefined;
  readonly database: number | undefined;
}

function urlParts(text: string): UrlParts {
  if (!URL.canParse(text)) throw new TypeError("expected url to be redis://host:port, got no URL");
  const url = new URL(text);
  const { protocol, hostname, pathname, search, hash } = url;
  if (protocol !== "redis:" && protocol !== "rediss:")
    throw new TypeError(`expected url to begin with redis:// or rediss://, got ${protocol}//`);
  if (hostname === "") throw new TypeError("expected url to name a host");
  if (search !== "" || hash !== "") throw new TypeError(`expected url without ? and #, got ${search}${hash}`);
  const database = /^\/?(\d{0,7})$/.exec(pathname)?.[1];
  if (database === undefined)
    throw new TypeError(`expected url to end in the number of a database, got ${pathname}`);
  return {
    address: { host: unbracketed(hostname), port: url.port === "" ? 6379 : Number(url.port) },
    isEncrypted: protocol === "rediss:",
    username: url.username === "" ? undefined : decodeURIComponent(url.username),
    password: url.password === "" ? undefined : decodeURIComponent(url.password),
    database: database === "" ? undefined : Number(database),
  };
}

function assertNotTwice(options: ServersOptions, fromUrl: UrlParts): void {
  for (const name of ["username", "password", "database"] as const) {
    if (options[name] !== undefined && fromUrl[name] !== undefined)
      throw new TypeError(`${name} is given both in url and as an option: leave one out`);
  }
  if (options.tls === false && fromUrl.isEncrypted)
    throw new TypeError("tls is false, and rediss:// asks for TLS: change one of them");
}

function endpointOf(options: ServersOptions, address: ServerAddress | undefined): Endpoint {
  const { sentinels, cluster, masterName } = options;
  const given = ["url", "sentinels", "cluster"].filter((name) => options[name as "url"] !== undefined);
  if (given.length !== 1)
    throw new TypeError(`expected one of url, sentinels and cluster, got ${given.join(" and ") || "none"}`);
  if ((sentinels === undefined) !== (masterName === undefined))
    throw new TypeError("set sentinels and masterName together");
  if (address !== undefined) return { deployment: "standalone", address };
  if (sentinels !== undefined && masterName !== undefined)
    return { deployment: "sentinel", sentinels: addressesOf("sentinels", sentinels, 26_379), masterName };
  return { deployment: "cluster", nodes: addressesOf("cluster", cluster ?? [], 6379) };
}

/** Matches a host (in brackets if it is an IPv6 address) and an optional port. `URL` does the rest of the validation. */
const hostAndPort = /^(\[[^\]]+\]|[\w.-]+)(:\d+)?$/;

function addressesOf(name: string, texts: readonly string[], defaultPort: number): ServerAddress[] {
  if (texts.length === 0) throw new TypeError(`expected ${name} to name at least one host:port`);
  return texts.map((text) => {
    const url = `tcp://${text}`;
    if (!hostAndPort.test(text) || !URL.canParse(url))
      throw new TypeError(`expected ${name} to be of host:port, got ${JSON.stringify(text)}`);
    const { hostname, port } = new URL(url);
    return { host: unbracketed(hostname), port: port === "" ? defaultPort : Number(port) };
  });
}

function unbracketed(hostname: string): string {
  return hostname.startsWith("[") ? hostname.slice(1, -1) : hostname;
}
