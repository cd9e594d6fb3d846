import { setTimeout as delay } from "node:timers/promises";
import { defaultFailureDetectorOptions } from "@mon/cluster";
import type { BrokerConfig } from "@mon/config";
import type { PlainRedisStore, RedisStore, ServersStatus } from "@mon/redis-store";
import type { Logger } from "@mon/runtime";
import { type ChunkVersion, type Partition, StoreError } from "@mon/store";
import { Cleaning, type CleaningCounters } from "./cleaning.ts";
import { GracePeriod } from "./grace/grace-period.ts";
import { hostBytesMax, rememberedHostsMax } from "./host-memory.ts";
import { ReconnectingStore } from "./reconnecting-store.ts";
import { redisLocation, redisServersOptions } from "./redis-options.ts";
import { longestRetentionMs, Retention } from "./retention.ts";
import { limitsOf } from "./series-limits.ts";
import { StoreIdFile } from "./store-id-file.ts";
import type { KeptStore } from "./upkeep.ts";

/** A store in Redis, of either layout. */
export type AnyRedisStore = RedisStore | PlainRedisStore;

/** What a Redis store needs, its configuration apart. */
export interface RedisPartDeps {
  readonly now: () => number;
  readonly logger: Logger;
  /** The cluster that the broker is in; empty while it is in none. */
  readonly cluster: () => string;
  /** The newest version of chunks that all brokers read that may get them; default 1. */
  readonly chunkVersion?: () => ChunkVersion;
  /** Whether all members of the cluster read segments; by default they do. */
  readonly allowsSegments?: () => boolean;
}

/** What a Redis store learns from the broker that uses it. */
export interface RedisStoreUse {
  /** Whether a block is this broker's to pack. */
  readonly owns: (partition: Partition) => boolean;
  /** Told when servers, or what they hold, may be others: what was seen before may be gone (R9). */
  readonly changed: () => void;
  /** Whether cleaning is this broker's to do: of those that share a store one is enough. */
  readonly isCleaner: () => boolean;
}

/** The Redis that a broker keeps its data in, for those parts of it that know that it is one. */
export class RedisPart {
  readonly store: ReconnectingStore<AnyRedisStore>;
  readonly retention: Retention;
  readonly grace: GracePeriod;
  /** Where it is, for people. */
  readonly location: string;
  /** Servers that must have a report before it is acknowledged. */
  readonly copies: number;
  readonly #cleaning: Cleaning;
  readonly #logger: Logger;
  #use: RedisStoreUse | undefined;

  /** @throws {ConfigError} that names the key whose file cannot be used */
  constructor(config: BrokerConfig, deps: RedisPartDeps) {
    const { now, logger, cluster, chunkVersion = () => 1, allowsSegments = () => true } = deps;
    const { redis } = config.store;
    const servers = redisServersOptions(redis);
    const { prefix, bucketMs, copies } = redis;
    this.location = redisLocation(redis);
    this.copies = copies;
    this.#logger = logger;
    const retention = new Retention(config.store);
    const grace = new GracePeriod({ brokerId: config.nodeId, config: config.store, retention, now });
    this.retention = retention;
    this.grace = grace;
    const options = {
      prefix,
      bucketMs,
      copies,
      // An expiry that is too early deletes data, whereas the next cleaning corrects one that is too late.
      retentionMs: (hostId: string) => (grace.isLoaded ? retention.of(hostId) : longestRetentionMs),
      hostRetentionMs: (hostId: string) => retention.ofHost(hostId),
      ...limitsOf(config),
      rememberedHosts: rememberedHostsMax(),
      hostBytesMax: hostBytesMax(),
    };
    const owns = (partition: Partition): boolean => this.#use?.owns(partition) ?? true;
    const changed = (): void => this.#use?.changed();
    const last = new StoreIdFile(config.dataDir, this.location, logger);
    let isClosing = false;
    this.store = new ReconnectingStore<AnyRedisStore>({
      kind: "redis",
      durability: "process",
      create: async () => {
        // Brokers with another store do not load it.
        const { PlainRedisStore, RedisStore } = await import("@mon/redis-store");
        const Store = redis.layout === "plain" ? PlainRedisStore : RedisStore;
        return new Store({
          servers,
          now,
          logger,
          cluster,
          chunkVersion,
          owns,
          options,
          allowsSegments,
          queue: { ttlMs: () => this.retention.queueMs },
          onEmptied: changed,
          onDeleted: () => {
            this.store.forgetSeries();
            changed();
          },
          lastStoreId: last.storeId,
          lastWrites: last.lastWrites,
          onLastWrites: (writes) => last.noteWrites(writes, isClosing),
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
        if (store.servers !== undefined) tellOf(store.servers, logger);
        this.#cleaning.start();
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

  /** What cleanings have done since the start. */
  get cleaned(): Readonly<CleaningCounters> {
    return this.#cleaning.counters;
  }

  /** What names the store's content; empty while it is not open. */
  get storeId(): string {
    return this.store.current?.storeId ?? "";
  }

  /** Says that this clock is too far from the servers'; undefined when it is not, or not known yet. */
  get clockProblem(): string | undefined {
    const aheadMs = -(this.store.current?.servers?.clockSkewMs ?? 0);
    if (Math.abs(aheadMs) <= defaultFailureDetectorOptions.skewMsMax) return undefined;
    return `this clock is ${Math.round(aheadMs / 1_000)} s from the store's`;
  }

  /** The store as upkeep sees it: data goes by its expiry, and what that misses is cleaned. */
  get kept(): KeptStore {
    return { pack: (closedBeforeMs) => this.store.pack(closedBeforeMs) };
  }

  /**
   * Has the store be the cluster's, now that the broker is in one. Servers that cannot be asked now are when the store opens next.
   *
   * @throws {StoreError} STORE_UNUSABLE when it is another cluster's
   */
  async claim(): Promise<void> {
    try {
      await this.store.current?.claim();
    } catch (error) {
      if (!(error instanceof StoreError) || error.code !== "STORE_UNAVAILABLE") throw error;
      this.#logger.warn({ err: error }, "could not ask the store whose it is");
    }
  }

  /** Has the store cleaned at another interval, in milliseconds. */
  setCleanInterval(intervalMs: number): void {
    this.#cleaning.setInterval(intervalMs);
  }

  /** Starts a cleaning now. @param isForced - also when cleaning is another broker's to do */
  cleanNow(isForced: boolean): void {
    this.#cleaning.runNow(isForced);
  }

  /** Tells it who uses it. */
  use(use: RedisStoreUse): void {
    this.#use = use;
  }
}

/** Says when a server that takes writes goes away, and when it, or the one in its place, is there. */
function tellOf(servers: ServersStatus, logger: Logger): void {
  const writers = () => servers.use().filter(({ purpose }) => purpose === "write");
  const areThere = new Map(writers().map(({ name, connections }) => [name, connections > 0]));
  servers.on("changed", () => {
    for (const { name, connections, failure } of writers()) {
      const isThere = connections > 0;
      // One that is just being connected to is neither.
      if (isThere === areThere.get(name) || (!isThere && failure === undefined)) continue;
      areThere.set(name, isThere);
      if (isThere) logger.info({ server: name }, "connected to a server of the store");
      else logger.warn({ server: name, reason: failure }, "lost a server of the store");
    }
  });
}

/** Says at the start what an operator should see to; never rejects, as {@link RedisStore.stats} does not while it is open. */
async function warn(store: AnyRedisStore, logger: Logger): Promise<void> {
  const { warnings = [], unavailable, damage } = await store.stats();
  for (const warning of [...warnings, ...damage, ...(unavailable === undefined ? [] : [unavailable])])
    logger.warn({ store: "redis" }, warning);
}
