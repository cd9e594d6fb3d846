import { AsyncLocalStorage } from "node:async_hooks";
import { StoreError } from "@mon/store";
import type { ReserveDeps } from "@mon/store-engine/internal";
import { EngineKeys, manifestTag } from "../engine/engine-keys.ts";
import type { StoreServices } from "../engine/redis-backend.ts";
import type { Script } from "../servers/script.ts";
import { type Connection, type ConnectionDeps, type ConnectionOwner, connect } from "./connection.ts";
import { expiryScripts, KeyExpiry, type Lifetimes } from "./key-expiry.ts";
import { MemoryReserve } from "./memory-reserve.ts";

export interface ServicesOwner extends Omit<ConnectionOwner, "scripts"> {
  /** Returns the longest retentions of any host. */
  readonly longest: () => Lifetimes;
}

/** Gives the engine's back end its connection, and the policies for expiry, memory and replicas. */
export class SegmentServices implements StoreServices {
  readonly engineKeys: EngineKeys;
  /** Undefined until the store has connected. */
  connection: (Connection & { readonly expiry: KeyExpiry }) | undefined;
  readonly #deps: ConnectionDeps;
  readonly #owner: ServicesOwner;
  /** The `ageMsMax` of the running query. */
  readonly #replicaUse = new AsyncLocalStorage<number>();
  readonly #prepared = Promise.withResolvers<void>();
  #isPrepared = false;
  #reserve: MemoryReserve | undefined;

  constructor(deps: ConnectionDeps, owner: ServicesOwner) {
    this.#deps = deps;
    this.#owner = owner;
    this.engineKeys = new EngineKeys(owner.keys.prefix);
  }

  async connect(scripts: readonly Script[]): Promise<Connection> {
    const { keys, longest } = this.#owner;
    const connection = await connect(this.#deps, { ...this.#owner, scripts: [...scripts, ...expiryScripts] });
    const expiry = new KeyExpiry({
      commands: connection.commands,
      keys: this.engineKeys,
      key: `${keys.prefix}:expiry:{${manifestTag}}`,
      own: longest,
      serverNow: () => this.#deps.now() + (connection.servers.clockSkewMs ?? 0),
    });
    this.connection = { ...connection, expiry };
    return connection;
  }

  async prepare(): Promise<void> {
    const { migration, expiry } = this.connection!;
    if (!this.#isPrepared) await migration.load();
    // Opening may flush the journals of other processes.
    await expiry.raise();
    this.#isPrepared = true;
    this.#prepared.resolve();
  }

  /** Resolves when the progress of the migration is known. A store in a cluster may open before that. */
  get prepared(): Promise<void> {
    return this.#prepared.promise;
  }

  /** The name of the primary that has the manifest and the journals. No report is stored without it. */
  get manifestPrimary(): string | undefined {
    return this.connection?.commands.primaryOf(manifestTag);
  }

  createReserve(deps: ReserveDeps): MemoryReserve {
    this.#reserve = new MemoryReserve({
      ...deps,
      memory: () => this.connection?.watch.guard.memory ?? [],
      ofJournals: () => this.manifestPrimary,
    });
    return this.#reserve;
  }

  expiryOfBlob(name: string): number {
    if (this.connection === undefined) throw new StoreError("STORE_NOT_OPEN", "the store is not open");
    return this.connection.expiry.ofBlob(name);
  }

  journalLifetimeMs(): number {
    return this.connection!.expiry.lifetimeMs([]);
  }

  hasRoom(place: string): boolean {
    return this.#reserve?.hasRoom(this.connection?.commands.primaryOf(place)) ?? true;
  }

  freeBytes(): number {
    return this.#reserve!.freeBytes;
  }

  replicaSilenceMs(): number | undefined {
    return this.#replicaUse.getStore();
  }

  /** Lets a read fetch segments from replicas, if it accepts any lag. */
  usingReplicas<T>(results: AsyncGenerator<T>, ageMsMax = 0): AsyncIterable<T> {
    if (ageMsMax === 0) return results;
    const iterator: AsyncIterator<T> = {
      next: () => this.#replicaUse.run(ageMsMax, () => results.next()),
      return: () => results.return(undefined),
    };
    return { [Symbol.asyncIterator]: () => iterator };
  }
}
