import { type Durability, StoreError } from "@mon/store";
import type { CompleteStore } from "@mon/store/internal";
import { EngineStore, type EngineStoreDeps } from "@mon/store-engine/internal";
import { RedisBackend, type RedisBackendDeps } from "./redis-backend.ts";

export interface RedisEngineStoreDeps extends EngineStoreDeps, RedisBackendDeps {}

/** The storage engine with its data in Redis. `RedisStore` adds the checks of the servers, expiry, the queue and the migration. */
export class RedisEngineStore extends EngineStore implements CompleteStore {
  readonly kind = "redis";
  readonly #backend: RedisBackend;

  /** @throws {RangeError} when an option is out of range */
  constructor(deps: RedisEngineStoreDeps) {
    const backend = new RedisBackend(deps);
    // A failover takes seconds, and an attempt before its end costs one command.
    super({ ...deps, options: { reopenDelayMsMax: 1_000, ...deps.options } }, backend);
    this.#backend = backend;
  }

  get durability(): Durability {
    return "memory";
  }

  override async open(): Promise<void> {
    try {
      await super.open();
    } catch (error) {
      // A second call is refused with this code, and must not disconnect the first.
      if (!(error instanceof StoreError && error.code === "STORE_NOT_OPEN")) await this.#backend.close();
      throw error;
    }
  }

  override async close(): Promise<void> {
    await super.close();
    await this.beforeDisconnect();
    await this.#backend.close();
  }

  /** Runs when the engine has closed, while the servers are still connected. It must not reject. */
  protected async beforeDisconnect(): Promise<void> {}

  /** Pieces are stored as chunks, whose readers need snapshots of the records. */
  override addPieces(): Promise<void> {
    return Promise.reject(
      new StoreError("STORE_UNUSABLE", "a store in Redis takes no pieces of other stores"),
    );
  }
}
