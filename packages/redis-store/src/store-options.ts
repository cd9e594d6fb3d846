import { given } from "./given.ts";

/** How a Redis store keeps data. */
export interface RedisStoreOptions {
  /** The prefix of all keys. Default `monitor`. Stores with different prefixes can share a Redis without interfering. */
  readonly prefix?: string;
  /**
   * How long samples are kept, counted from their timestamps. Default 604,800,000 ms (7 days). `Infinity` keeps them until they are
   * trimmed. With a function, retention may differ between hosts and change over time. Keys expire with the longest retention, and
   * `clean` applies shorter or changed ones.
   */
  readonly retentionMs?: number | ((hostId: string) => number);
  /**
   * How long a host's series and metadata are kept after its newest data. Default 2,592,000,000 ms (30 days), and never less than
   * `retentionMs`. With a function, it may differ between hosts and change over time.
   */
  readonly hostRetentionMs?: number | ((hostId: string) => number);
  /**
   * The number of servers, primary included, that must have a write before it is acknowledged. By default, a write waits for all
   * replicas that are connected and in sync.
   */
  readonly copies?: number | undefined;
  /** Whether to write to a server that evicts keys, or that `requiresPersistence` would refuse. Default false. */
  readonly acceptsLoss?: boolean;
  /**
   * Whether to refuse writes that one server would keep only in memory. A shard that has had a replica is not refused while that is
   * away. Default false, with which such writes have the durability `memory`.
   */
  readonly requiresPersistence?: boolean;
  /** The number of series that a host may have before new ones are refused. Default 50,000. */
  readonly maxSeriesPerHost?: number;
  /** The corresponding limit for series that have an `instance` label. Default 1,000,000. */
  readonly maxSeriesPerSource?: number;
  /**
   * How long a host's series and metadata stay in memory after its last report. Default 3,600,000 ms. `pack` checks it. An
   * evicted host takes a few hundred bytes, and is read from Redis again when it reports or is queried.
   */
  readonly hostIdleMs?: number;
  /**
   * The approximate memory limit for the state of hosts, including those of other processes. Default 1 GiB. At the limit, hosts are
   * evicted unless they report regularly. When those fill it, samples of new series are refused.
   */
  readonly hostBytesMax?: number;
  /** The size of the cache of segment indexes. The cache of blocks takes half as much again. Default 32 MiB, and at most 1 GiB is used. */
  readonly chunkCacheBytesMax?: number;
}

/** The options of both layouts. */
export interface AllStoreOptions extends RedisStoreOptions {
  /** The number of hosts whose series the writer caches. Default 200,000. A write to an evicted host costs an extra round trip. */
  readonly rememberedHosts?: number;
}

/** Options with the defaults filled in. */
export interface ResolvedStoreOptions extends Required<Omit<AllStoreOptions, keyof Retentions>>, Retentions {}

/** Retention periods in milliseconds. `Infinity` means that nothing expires. */
export interface Retentions {
  /** The retention of a host's samples. */
  readonly retentionMs: (hostId: string) => number;
  /** The retention of a host's series and metadata, counted from its newest data. It is at least `retentionMs`. */
  readonly hostRetentionMs: (hostId: string) => number;
}

const dayMs = 86_400_000;

/** The default values of {@link AllStoreOptions}. */
export const storeDefaults: Readonly<Required<AllStoreOptions>> = Object.freeze({
  prefix: "monitor",
  retentionMs: 7 * dayMs,
  hostRetentionMs: 30 * dayMs,
  copies: undefined,
  acceptsLoss: false,
  requiresPersistence: false,
  maxSeriesPerHost: 50_000,
  maxSeriesPerSource: 1_000_000,
  rememberedHosts: 200_000,
  hostIdleMs: 3_600_000,
  hostBytesMax: 1024 * 1024 * 1024,
  chunkCacheBytesMax: 32 * 1024 * 1024,
});

const ranges = {
  copies: [1, 64],
  maxSeriesPerHost: [1, 10_000_000],
  maxSeriesPerSource: [1, 10_000_000],
  rememberedHosts: [1, 10_000_000],
  hostIdleMs: [1, Number.MAX_SAFE_INTEGER],
  hostBytesMax: [1, Number.MAX_SAFE_INTEGER],
  chunkCacheBytesMax: [0, 2 ** 40],
} as const;

/**
 * Applies the defaults.
 *
 * @throws {RangeError} if an option is out of range; the message names the option and its value
 */
export function resolveStoreOptions(options: AllStoreOptions = {}): ResolvedStoreOptions {
  const resolved = { ...storeDefaults, ...given(options) };
  for (const [name, [min, max]] of Object.entries(ranges)) {
    // Object.entries widens the keys of `ranges` to string.
    const value = resolved[name as keyof typeof ranges];
    if (value === undefined) continue;
    if (!Number.isInteger(value) || value < min || value > max)
      throw new RangeError(`expected ${name} to be an integer from ${min} to ${max}, got ${value}`);
  }
  const retentionMs = retentionOf("retentionMs", resolved.retentionMs);
  const ofHostsMs = retentionOf("hostRetentionMs", resolved.hostRetentionMs);
  const hostRetentionMs = (hostId: string): number => Math.max(ofHostsMs(hostId), retentionMs(hostId));
  return { ...resolved, retentionMs, hostRetentionMs };
}

function retentionOf(name: string, value: number | ((hostId: string) => number)): (hostId: string) => number {
  if (typeof value === "function") return value;
  if (value === Number.POSITIVE_INFINITY || (Number.isInteger(value) && value > 0 && value <= 1e15))
    return () => value;
  throw new RangeError(`expected ${name} to be whole milliseconds above 0, or infinite, got ${value}`);
}
