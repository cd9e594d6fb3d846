import type { CompleteStore } from "@mon/store/internal";

/** A reference-counted store. Once retired, it is closed when its last user has finished. */
export class HeldStore {
  readonly store: CompleteStore;
  #uses = 0;
  readonly #retired = new AbortController();
  #closing: Promise<void> | undefined;
  readonly #unused = Promise.withResolvers<void>();

  constructor(store: CompleteStore) {
    this.store = store;
  }

  /** Aborted when the store is not to be used any more. */
  get retired(): AbortSignal {
    return this.#retired.signal;
  }

  /** Runs work on the store, and keeps the store open until it has finished. */
  async use<T>(work: (store: CompleteStore) => Promise<T>): Promise<T> {
    this.#uses++;
    try {
      return await work(this.store);
    } finally {
      this.#leave();
    }
  }

  /** Like {@link use}, for a stream. @param current - returns the store to use; called when the first item is requested */
  static async *stream<T>(
    current: () => HeldStore,
    work: (store: CompleteStore) => AsyncIterable<T>,
  ): AsyncGenerator<T> {
    const held = current();
    held.#uses++;
    try {
      yield* work(held.store);
    } finally {
      held.#leave();
    }
  }

  /** Closes the store when its last user is done; resolves when it is closed. Idempotent. */
  retire(): Promise<void> {
    this.#retired.abort(new Error("the data was moved to another store"));
    if (this.#uses === 0) this.#unused.resolve();
    this.#closing ??= this.#unused.promise.then(() => this.store.close());
    return this.#closing;
  }

  /** Closes the store now, also while it is used. */
  close(): Promise<void> {
    this.#unused.resolve();
    return this.retire();
  }

  #leave(): void {
    this.#uses--;
    if (this.retired.aborted && this.#uses === 0) this.#unused.resolve();
  }
}
