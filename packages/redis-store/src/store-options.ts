import { given } from "./given.ts";
import { assertBucketMs } from "./keys/host-buckets.ts";

/** How a Redis store keeps data. */
export interface RedisStoreOptions {
  /** What all keys begin with, `monitor`. Stores with different prefixes share a Redis without meeting. */
  readonly prefix?: string;
  /**
   * Length of a bucket, whose fragments share a hash, 3,600,000 ms; it divides that. With 1 each instant has its own key, which costs
   * about twice the server's CPU, and half as much memory again until it is packed. It may be changed: older data is still found.
   */
  readonly bucketMs?: number;
  /**
   * How long data is kept from the end of its bucket, by its own time, 604,800,000 ms (7 days); infinite to keep it until
   * it is trimmed. A function is called for each bucket of a host, so it may differ by host and change over time: what was
   * written before keeps its expiry until the store is cleaned.
   */
  readonly retentionMs?: number | ((hostId: string) => number);
  /**
   * How long what is known of a host outlives its newest data, 2,592,000,000 ms (30 days); never less than the data. A function
   * may differ by host and change over time.
   */
  readonly hostRetentionMs?: number | ((hostId: string) => number);
  /** Servers that must have a write before it is acknowledged, the primary among them, 1. */
  readonly copies?: number;
  /** Series that a host may have before new ones are refused, 50,000. */
  readonly maxSeriesPerHost?: number;
  /** The same for series with a label `instance`, 1,000,000. */
  readonly maxSeriesPerSource?: number;
  /**
   * Hosts whose series a writer remembers, 200,000; one that is forgotten costs a round trip when it is written to
   * again.
   */
  readonly rememberedHosts?: number;
  /**
   * How long what is known of a host stays in memory after its last report, 3,600,000 ms; looked at when something is packed.
   * After that it takes some hundred bytes, and is read from Redis when the host reports or is asked for.
   */
  readonly hostIdleMs?: number;
  /**
   * What queries know of hosts in memory, roughly, 1 GiB: some 15 KiB for one with 20 series of its own. Beyond it a quarter of
   * them leaves, those first that reported longest ago, and is read from Redis for each answer that needs it.
   */
  readonly hostBytesMax?: number;
  /** Bytes of each of the three caches of reads, 32 MiB; 0 for none. They hold the indexes and names of series lists, and chunks. */
  readonly chunkCacheBytesMax?: number;
}

/** Options with the defaults filled in. */
export interface ResolvedStoreOptions
  extends Required<Omit<RedisStoreOptions, keyof Retentions>>,
    Retentions {}

/** How long what is written is kept, in milliseconds; infinite for ever. */
export interface Retentions {
  /** Data, from the end of its bucket. */
  readonly retentionMs: (hostId: string) => number;
  /** What is known of a host, from its newest data; at least as long as that. */
  readonly hostRetentionMs: (hostId: string) => number;
}

const dayMs = 86_400_000;

/** What holds where an option is not given. */
export const storeDefaults: Readonly<Required<RedisStoreOptions>> = Object.freeze({
  prefix: "monitor",
  bucketMs: 3_600_000,
  retentionMs: 7 * dayMs,
  hostRetentionMs: 30 * dayMs,
  copies: 1,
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

/** Fills in the defaults. @throws {RangeError} naming the option that is out of range, with the value it got */
export function resolveStoreOptions(options: RedisStoreOptions = {}): ResolvedStoreOptions {
  const resolved = { ...storeDefaults, ...given(options) };
  assertBucketMs(resolved.bucketMs);
  for (const [name, [min, max]] of Object.entries(ranges)) {
    // Object.entries forgets that the names are those of `ranges`.
    const value = resolved[name as keyof typeof ranges];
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
