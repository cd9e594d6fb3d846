import type { Expiry } from "@mon/store/internal";
import type { RedisEngineStoreDeps } from "../engine/redis-engine-store.ts";
import type { RedisStoreOptions } from "../store-options.ts";
import type { ConnectionDeps } from "./connection.ts";

/** Collaborators and options of a store in Redis. */
export interface RedisStoreDeps extends ConnectionDeps {
  /**
   * Returns the current expiry, if some series are kept for less time than `options.retentionMs`. `clean` applies it, and frees
   * the memory.
   */
  readonly expiry?: () => Expiry | undefined;
  readonly options?: RedisStoreOptions;
  /** Settings of the storage engine, for brokers and tests. They are not part of the API. */
  readonly engine?: Pick<RedisEngineStoreDeps, "maker" | "wait" | "options" | "times">;
}
