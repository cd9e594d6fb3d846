import { resolve } from "node:path";
import { setImmediate } from "node:timers/promises";
import type { BrokerConfig } from "@mon/config";
import { LevelStore } from "@mon/level-store";
import { makeDataDirectory } from "@mon/runtime";
import { MemoryStore } from "@mon/store";
import type { CompleteStore } from "@mon/store/internal";
import { GracePeriod, type RecordedStore } from "./grace/grace-period.ts";
import { noRecordStorage, recordFile } from "./grace/record-storage.ts";
import { hostBytesMax } from "./host-memory.ts";
import { RedisPart, type RedisPartDeps } from "./redis-part.ts";
import { Retention } from "./retention.ts";
import { limitsOf } from "./series-limits.ts";

/** A broker's store, and the objects that belong to it. */
export interface CreatedStore {
  readonly store: CompleteStore;
  /** The same store, if it is a local one that a cluster can replicate. */
  readonly ownStore?: LevelStore;
  /** The Redis-specific part, if the store is in Redis. */
  readonly redis?: RedisPart;
  /** How long it keeps data. */
  readonly retention: Retention;
  /** Delays a shorter retention. A store without it applies one at once. */
  readonly grace?: GracePeriod;
  /** A human-readable location, without passwords. */
  readonly location: string;
  /** Returns the id of the store's content, or "" if it has none. Call it only while the store is open. */
  readonly storeId: () => string;
}

/**
 * Makes the store that the configuration asks for; it is not open yet.
 *
 * @throws {ConfigError | StoreError} if the store cannot be created
 */
export function createStore(config: BrokerConfig, deps: RedisPartDeps): CreatedStore {
  const limits = limitsOf(config);
  const { now, logger } = deps;
  switch (config.store.kind) {
    case "memory": {
      const store = new MemoryStore({ ...limits, breathe: setImmediate, now });
      const kept = localRetention(config, { store, storage: noRecordStorage }, now);
      return { ...kept, store, location: "memory", storeId: () => "" };
    }
    case "redis": {
      const redis = new RedisPart(config, deps);
      const { store, retention, grace, location } = redis;
      return { store, redis, retention, grace, location, storeId: () => redis.storeId };
    }
    case "level": {
      const directory = resolve(config.dataDir, "store");
      makeDataDirectory(config.dataDir);
      const options = { ...config.store.level, ...limits, hostBytesMax: hostBytesMax() };
      const store: LevelStore = new LevelStore({
        directory,
        now,
        logger,
        // Short windows would leave the series that are kept longest in thousands of small segments.
        retentionMs: () => kept.retention.longestMs,
        expiry: () => kept.retention.expiry,
        keepsReserve: true,
        options,
      });
      const kept = localRetention(config, { store, storage: recordFile(config.dataDir, config.nodeId) }, now);
      return { ...kept, store, ownStore: store, location: directory, storeId: () => store.storeId };
    }
  }
}

/** Creates the retention of a memory or LevelDB store. */
function localRetention(
  { nodeId, store: config }: BrokerConfig,
  recorded: RecordedStore,
  now: () => number,
): { retention: Retention; grace: GracePeriod } {
  const retention = new Retention(config);
  const grace = new GracePeriod({ brokerId: nodeId, config, retention, now });
  grace.attach(recorded);
  return { retention, grace };
}
