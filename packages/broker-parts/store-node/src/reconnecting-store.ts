import { backoffMs } from "@mon/base/internal";
import type { Logger } from "@mon/runtime";
import {
  type Durability,
  type Fragment,
  type Partition,
  StoreError,
  type StoreStats,
  type WriteFate,
} from "@mon/store";
import type {
  ChangeLog,
  CompleteStore,
  DictionaryStore,
  ImportReceipt,
  Loss,
  PackResult,
  SeriesDictionary,
  StoreLimits,
  VerifyOptions,
  VerifyResult,
} from "@mon/store/internal";
import { ForwardingStore, hasDictionaries } from "@mon/store/internal";

/** The dependencies of a {@link ReconnectingStore}. */
export interface ReconnectingStoreDeps<S extends CompleteStore> {
  /** The `kind` and `durability` of the wrapped store, which are needed before it exists. */
  readonly kind: string;
  readonly durability: Durability;
  /** Makes a store that is not open yet; one for each attempt. */
  readonly create: () => Promise<S>;
  /** Runs after a store has opened and before anything else uses it. It must not reject. */
  readonly prepare?: (store: S) => Promise<void>;
  /** Called when the store has opened. */
  readonly opened: (store: S) => void;
  /** Called before the store is closed, to stop its users. */
  readonly closing: () => Promise<void>;
  readonly logger: Pick<Logger, "warn" | "info">;
  /** Returns a number from 0 to less than 1, for the jitter of retry delays. */
  readonly random: () => number;
  /** Resolves after `delayMs`, or rejects when the signal aborts. */
  readonly sleep: (delayMs: number, signal: AbortSignal) => Promise<void>;
}

/** How long the start of a broker waits for the first attempt. */
const patienceMs = 2_000;
/** The first and the longest retry delay. The delay doubles with each attempt, and jitter shortens it by up to half. */
const retryDelayMsMin = 250;
const retryDelayMsMax = 10_000;

/**
 * Wraps a remote store that may be unreachable when the broker starts, and keeps trying to open it. Until then, writes get a
 * retryable refusal, and reads fail with `STORE_UNAVAILABLE`.
 */
export class ReconnectingStore<S extends CompleteStore> extends ForwardingStore implements CompleteStore {
  readonly kind: string;
  readonly durability: Durability;
  readonly #deps: ReconnectingStoreDeps<S>;
  readonly #closed = new AbortController();
  #store: S | undefined;
  #limits: StoreLimits = {};
  #unavailableReason = "the store is not open yet";
  #firstAttempt: Promise<boolean> | undefined;
  #opening: Promise<void> = Promise.resolve();

  constructor(deps: ReconnectingStoreDeps<S>) {
    super();
    this.#deps = deps;
    this.kind = deps.kind;
    this.durability = deps.durability;
  }

  /** The store, once it has opened. */
  get current(): S | undefined {
    return this.#store;
  }

  /**
   * Resolves when the store is open, has turned out to be unreachable, or has not responded within `patienceMs`.
   *
   * @throws {StoreError} for a permanent failure, such as a wrong password or the wrong kind of deployment
   */
  async open(): Promise<void> {
    const first = this.#attempt(await this.#deps.create());
    this.#firstAttempt = first;
    let isLate = false;
    this.#opening = first.then(
      (isOpen) => (isOpen ? undefined : this.#retryOpen()),
      async (error: Error) => {
        if (!isLate) return;
        // The broker is already serving, so this failure is treated like that of any later attempt.
        this.#noteFailure(error, retryDelayMsMin);
        await this.#retryOpen();
      },
    );
    const giveUp = (): void => {
      isLate = true;
    };
    await Promise.race([first, this.#deps.sleep(patienceMs, this.#closed.signal).then(giveUp, giveUp)]);
  }

  /** Waits for the end of the attempt that {@link open} has started. @throws {StoreError} for a permanent failure */
  async waitForFirstAttempt(): Promise<void> {
    await this.#firstAttempt;
  }

  async close(): Promise<void> {
    this.#closed.abort();
    await this.#opening;
    await this.#deps.closing();
    await this.#store?.close();
  }

  /** Tries to open a store. @returns false if it is temporarily unavailable @throws any other failure */
  async #attempt(store: S): Promise<boolean> {
    try {
      await store.open();
    } catch (error) {
      if (!(error instanceof StoreError) || error.code !== "STORE_UNAVAILABLE") throw error;
      this.#noteFailure(error, retryDelayMsMin);
      return false;
    }
    await this.#deps.prepare?.(store);
    if (this.#closed.signal.aborted) {
      await store.close();
      return false;
    }
    store.configure(this.#limits);
    this.#store = store;
    this.#deps.opened(store);
    return true;
  }

  async #retryOpen(): Promise<void> {
    const { signal } = this.#closed;
    for (let attempt = 0; !signal.aborted; attempt++) {
      const fullMs = backoffMs(attempt, retryDelayMsMin, retryDelayMsMax);
      const delayMs = fullMs * (0.5 + this.#deps.random() / 2);
      try {
        await this.#deps.sleep(delayMs, signal);
        if (await this.#attempt(await this.#deps.create())) {
          this.#deps.logger.info({ attempts: attempt + 2 }, "the store is open");
          return;
        }
      } catch (error) {
        // An operator may fix even a permanent failure, so it is logged and the attempts continue.
        if (!signal.aborted) this.#noteFailure(error as Error, delayMs);
      }
    }
  }

  #noteFailure(error: Error, retryInMs: number): void {
    if (this.#unavailableReason === error.message) return;
    this.#unavailableReason = error.message;
    this.#deps.logger.warn({ err: error, retryInMs: Math.round(retryInMs) }, "could not open the store yet");
  }

  #opened(): S {
    if (this.#store === undefined) throw new StoreError("STORE_UNAVAILABLE", this.#unavailableReason);
    return this.#store;
  }

  protected async use<T>(work: (store: CompleteStore) => Promise<T>): Promise<T> {
    return work(this.#opened());
  }

  protected async *stream<T>(work: (store: CompleteStore) => AsyncIterable<T>): AsyncGenerator<T> {
    yield* work(this.#opened());
  }

  override async askChanges(signal?: AbortSignal): Promise<ChangeLog | undefined> {
    return this.#store?.askChanges(signal);
  }

  async write(fragments: readonly Fragment[]): Promise<readonly WriteFate[]> {
    if (this.#store !== undefined) return this.#store.write(fragments);
    const fate = { status: "retry", reason: this.#unavailableReason, retryDelayMs: 1_000 } as const;
    return fragments.map(() => fate);
  }

  async setMetadata(hostId: string, metadata: Readonly<Record<string, string>>): Promise<void> {
    return this.#opened().setMetadata(hostId, metadata);
  }

  /** A store that is not open yet has nothing to pack. */
  override async pack(closedBeforeMs: number): Promise<PackResult> {
    return (await this.#store?.pack(closedBeforeMs)) ?? { blocks: 0, bytesBefore: 0, bytesAfter: 0 };
  }

  async importPartition(partition: Partition, fragments: AsyncIterable<Fragment>): Promise<ImportReceipt> {
    return this.#opened().importPartition(partition, fragments);
  }

  override async lossRecords(): Promise<readonly Loss[]> {
    return (await this.#store?.lossRecords()) ?? [];
  }

  override async verify(options?: VerifyOptions): Promise<VerifyResult> {
    return (await this.#store?.verify(options)) ?? { bytes: 0, damage: [] };
  }

  override async stats(): Promise<StoreStats> {
    if (this.#store !== undefined) return this.#store.stats();
    const none = { hosts: 0, series: 0, seriesOverLimit: 0, bytes: 0, conflicts: 0, damage: [] };
    return { ...none, unavailable: this.#unavailableReason };
  }

  configure(limits: StoreLimits): void {
    this.#limits = { ...this.#limits, ...limits };
    this.#store?.configure(limits);
  }
}

/** Wraps a store that has dictionaries, so that the intake looks up scraped series in them. */
export class ReconnectingDictionaryStore<S extends CompleteStore>
  extends ReconnectingStore<S>
  implements DictionaryStore
{
  dictionaryOf(hostId: string): SeriesDictionary | undefined {
    const store = this.current;
    return store !== undefined && hasDictionaries(store) ? store.dictionaryOf(hostId) : undefined;
  }
}
