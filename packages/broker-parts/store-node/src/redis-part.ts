import { setTimeout as delay } from "node:timers/promises";
import { defaultFailureDetectorOptions } from "@mon/cluster";
import type { BrokerConfig } from "@mon/config";
import type { PlainRedisStore, RedisStore } from "@mon/redis-store";
import type { LastWrites, ServersStatus } from "@mon/redis-store/internal";
import type { Logger } from "@mon/runtime";
import { StoreError } from "@mon/store";
import { Cleaning, type CleaningCounters } from "./cleaning.ts";
import { GracePeriod } from "./grace/grace-period.ts";
import { hostBytesMax, rememberedHostsMax } from "./host-memory.ts";
import { ReconnectingDictionaryStore, ReconnectingStore } from "./reconnecting-store.ts";
import { redisLocation, redisServersOptions, redisWritePolicy } from "./redis-options.ts";
import { longestRetentionMs, Retention } from "./retention.ts";
import { limitsOf } from "./series-limits.ts";
import { StoreIdFile } from "./store-id-file.ts";

/** A store in Redis, of either layout. */
export type AnyRedisStore = RedisStore | PlainRedisStore;

/** The dependencies of a Redis store, other than its configuration. */
export interface RedisPartDeps {
  readonly now: () => number;
  readonly logger: Logger;
  /** Returns the id of the broker's cluster, or "" while it has none. */
  readonly cluster: () => string;
}

/** What a Redis store learns from the broker that uses it. */
export interface RedisStoreUse {
  /** Called when the servers or their content may have changed, so that data which was written earlier may be gone (R9). */
  readonly changed: () => void;
  /** Called when the store has opened, which may be after the start of the broker. */
  readonly opened?: () => void;
  /** Whether this broker is responsible for cleaning. Only one of the brokers that share a store needs to do it. */
  readonly isCleaner: () => boolean;
}

/** A broker's Redis store, with the Redis-specific services around it: reconnection, cleaning and clock checks. */
export class RedisPart {
  readonly store: ReconnectingStore<AnyRedisStore>;
  readonly retention: Retention;
  readonly grace: GracePeriod;
  /** A human-readable location. */
  readonly location: string;
  readonly #copies: number | undefined;
  readonly #cleaning: Cleaning;
  readonly #logger: Logger;
  /** Whether each host is on one shard. */
  readonly #isShardedByHost: boolean;
  #use: RedisStoreUse | undefined;
  #slotOf: ((hostId: string) => number) | undefined;

  /** @throws {ConfigError} that names the key whose file cannot be used */
  constructor(config: BrokerConfig, deps: RedisPartDeps) {
    const { now, logger, cluster } = deps;
    const { redis } = config.store;
    const servers = redisServersOptions(redis);
    const { prefix, copies } = redis;
    this.location = redisLocation(redis);
    this.#copies = copies;
    this.#logger = logger;
    const isPlain = redis.layout === "plain";
    this.#isShardedByHost = isPlain && (redis.hashTags ?? true);
    const retention = new Retention(config.store);
    const grace = new GracePeriod({ brokerId: config.nodeId, config: config.store, retention, now });
    this.retention = retention;
    this.grace = grace;
    const options = {
      prefix,
      ...redisWritePolicy(redis),
      // An expiry that is too early deletes data, whereas the next cleaning corrects one that is too late.
      retentionMs: (hostId: string) => (grace.isLoaded ? retention.of(hostId) : longestRetentionMs),
      hostRetentionMs: (hostId: string) => retention.ofHost(hostId),
      ...limitsOf(config),
      hostBytesMax: hostBytesMax(),
    };
    const changed = (): void => this.#use?.changed();
    const last = new StoreIdFile(config.dataDir, this.location, logger);
    let isClosing = false;
    const Wrapper = isPlain ? ReconnectingStore : ReconnectingDictionaryStore;
    this.store = new Wrapper<AnyRedisStore>({
      kind: "redis",
      durability: "process",
      create: async () => {
        // The import is dynamic, so that brokers with another store do not load the Redis client.
        const { PlainRedisStore, RedisStore } = await import("@mon/redis-store");
        const { slotOf } = await import("@mon/redis-store/internal");
        this.#slotOf = slotOf;
        const common = {
          servers,
          now,
          logger,
          cluster,
          queue: { ttlMs: () => this.retention.queueMs },
          onEmptied: changed,
          onDeleted: () => {
            this.store.forgetSeries();
            changed();
          },
          lastStoreId: last.storeId,
          lastWrites: last.lastWrites,
          onLastWrites: (writes: LastWrites) => last.noteWrites(writes, isClosing),
        };
        if (isPlain) {
          const ofLayout = { hashTags: redis.hashTags, rememberedHosts: rememberedHostsMax() };
          return new PlainRedisStore({ ...common, options: { ...options, ...ofLayout } });
        }
        const { generationBytes, generationAgeMs, cacheBytes } = config.store.level;
        return new RedisStore({
          ...common,
          options: { ...options, chunkCacheBytesMax: cacheBytes },
          engine: { options: { generationBytes, generationAgeMs } },
          migrates: true,
          expiry: () => retention.expiry,
        });
      },
      prepare: async (store) => {
        grace.attach({ store, storage: store.retentionRecords });
        // A part of a Redis cluster may be away. `GraceNode` then tries again, and logs the failure.
        await grace.read().catch(() => {});
      },
      opened: (store) => {
        last.note(store.storeId!);
        store.servers?.on("changed", changed);
        if (store.servers !== undefined) logConnectionChanges(store.servers, logger);
        this.#cleaning.start();
        this.#use?.opened?.();
        void warn(store, logger);
      },
      closing: () => {
        isClosing = true;
        return this.#cleaning.stop();
      },
      logger,
      random: Math.random,
      sleep: (delayMs, signal) => delay(delayMs, undefined, { signal, ref: false }),
    });
    this.#cleaning = new Cleaning({
      store: () => this.store.current,
      intervalMs: redis.cleanIntervalMs,
      isMine: () => this.#use?.isCleaner() ?? true,
      now,
      logger,
    });
  }

  /** Servers that must have a report before it is acknowledged. If that differs between shards, it is the lowest number. */
  get copies(): number {
    return this.#copies ?? this.store.current?.copies ?? 1;
  }

  /** What cleanings have done since the start. */
  get cleaned(): Readonly<CleaningCounters> {
    return this.#cleaning.counters;
  }

  /** The id of the store's content, or "" while the store is not open. */
  get storeId(): string {
    return this.store.current?.storeId ?? "";
  }

  /** For each primary, a predicate for the hosts that it stores. The list is empty while the store is not open, and unless each host is on one primary. */
  get shards(): ((hostId: string) => boolean)[] {
    if (!this.#isShardedByHost) return [];
    return (this.store.current?.servers?.primaries() ?? []).map(({ slots }) => (hostId) => {
      const slot = this.#slotOf!(hostId);
      return slots.some(([first, last]) => first <= slot && slot <= last);
    });
  }

  /** A message if the local clock is too far from the servers' clocks. It is undefined if the skew is small or unknown. */
  get clockProblem(): string | undefined {
    const aheadMs = -(this.store.current?.servers?.clockSkewMs ?? 0);
    if (Math.abs(aheadMs) <= defaultFailureDetectorOptions.skewMsMax) return undefined;
    return `this clock is ${Math.round(aheadMs / 1_000)} s from the store's`;
  }

  /**
   * Marks the store as belonging to the broker's cluster. If its servers are unreachable, that happens when the store next opens.
   *
   * @throws {StoreError} STORE_UNUSABLE when it is another cluster's
   */
  async claim(): Promise<void> {
    try {
      await this.store.current?.claim();
    } catch (error) {
      if (!(error instanceof StoreError) || error.code !== "STORE_UNAVAILABLE") throw error;
      this.#logger.warn({ err: error }, "could not check which cluster the store belongs to");
    }
  }

  /** Changes the interval between cleanings, in milliseconds. */
  setCleanInterval(intervalMs: number): void {
    this.#cleaning.setInterval(intervalMs);
  }

  /** Starts a cleaning now. @param isForced - cleans even if another broker is responsible */
  cleanNow(isForced: boolean): void {
    this.#cleaning.runNow(isForced);
  }

  /** Registers the broker's hooks. */
  use(use: RedisStoreUse): void {
    this.#use = use;
  }
}

/** Logs when the connection to a primary is lost, and when it or its replacement is connected. */
function logConnectionChanges(servers: ServersStatus, logger: Logger): void {
  const writers = () => servers.use().filter(({ purpose }) => purpose === "write");
  const wereConnected = new Map(writers().map(({ name, connections }) => [name, connections > 0]));
  servers.on("changed", () => {
    for (const { name, connections, failure } of writers()) {
      const isConnected = connections > 0;
      // A server whose first connection is still being established is neither connected nor lost.
      if (isConnected === wereConnected.get(name) || (!isConnected && failure === undefined)) continue;
      wereConnected.set(name, isConnected);
      if (isConnected) logger.info({ server: name }, "connected to a server of the store");
      else logger.warn({ server: name, reason: failure }, "lost a server of the store");
    }
  });
}

/** Logs the store's warnings at startup. It never rejects, because {@link RedisStore.stats} does not while the store is open. */
async function warn(store: AnyRedisStore, logger: Logger): Promise<void> {
  const {
    warnings = [],
    redundancyWarnings = [],
    unavailable,
    unavailableShards = [],
    damage,
    migration,
  } = await store.stats();
  if (migration !== undefined) logger.info({ store: "redis" }, migration);
  const refusals = unavailable === undefined ? unavailableShards : [unavailable];
  for (const warning of [...warnings, ...redundancyWarnings, ...damage, ...refusals])
    logger.warn({ store: "redis" }, warning);
}
