/** A request that waits for bytes to be released. */
interface Waiter {
  readonly bytes: number;
  /** Set for a request that holds bytes already and waits for more. */
  readonly holder: object | undefined;
  readonly admit: () => void;
}

/** Decides how many requests may hold bytes of a {@link ByteBudget} at a time. */
export interface RequestGate {
  /** @param hasTurn - whether the request continues an earlier turn of its sender, and so enters in any case */
  tryEnter(hasTurn?: boolean): boolean;
  /** Waits for the request's turn. @throws {OverloadError} if the request is refused; the signal's reason if it aborts first */
  enter(signal: AbortSignal): Promise<void>;
  leave(): void;
}

/** A {@link RequestGate} has refused a request. */
export class OverloadError extends Error {
  override readonly name = "OverloadError";

  constructor() {
    super("the broker is overloaded, try again shortly");
  }
}

/** Limits the bytes in flight. Requests over the limit wait in FIFO order, so that small ones cannot starve a large one. */
export class ByteBudget {
  #max = 1;
  #used = 0;
  readonly #waiters = new Set<Waiter>();
  /** The one request that may exceed the limit; see {@link tryGrow}. */
  #exempt: object | undefined;

  readonly #gate: RequestGate | undefined;

  /**
   * @param max - bytes; at least 1
   * @param gate - is passed with a request's first bytes. Each request must then release all its bytes in one call.
   */
  constructor(max: number, gate?: RequestGate) {
    this.#gate = gate;
    this.resize(max);
  }

  /** The limit, in bytes. */
  get max(): number {
    return this.#max;
  }

  /** Changes the limit. Bytes that are already acquired are not affected. */
  resize(max: number): void {
    if (!(max >= 1)) throw new RangeError(`expected a budget of at least 1 byte, got ${max}`);
    this.#max = max;
    this.#admitWaiting();
  }

  /** Bytes that are acquired and not yet released. */
  get used(): number {
    return this.#used;
  }

  /** Number of waiting requests. */
  get waiting(): number {
    return this.#waiters.size;
  }

  /**
   * Acquires `bytes` if they fit and no request is waiting. A request for more than the whole budget succeeds when the budget is
   * unused, because it could never succeed otherwise.
   *
   * @param hasTurn - as in {@link RequestGate.tryEnter}
   */
  tryAcquire(bytes: number, hasTurn = false): boolean {
    if (!this.#hasRoom(bytes) || (bytes > 0 && this.#gate?.tryEnter(hasTurn) === false)) return false;
    this.#used += bytes;
    return true;
  }

  /**
   * Like {@link tryAcquire}, for a request that holds bytes and needs more to finish. If such requests filled the budget, they
   * would deadlock. One of them at a time may therefore exceed the limit, until it calls {@link finish}.
   *
   * @param holder - identifies the request
   */
  tryGrow(bytes: number, holder: object): boolean {
    if (!this.#hasRoom(bytes)) {
      this.#exempt ??= holder;
      if (this.#exempt !== holder) return false;
    }
    this.#used += bytes;
    return true;
  }

  /**
   * Ends a request that has called {@link tryGrow}. If it was allowed to exceed the limit, that right passes to the next such
   * waiter.
   */
  finish(holder: object): void {
    if (this.#exempt !== holder) return;
    const next = [...this.#waiters].find((waiter) => waiter.holder !== undefined);
    this.#exempt = next?.holder;
    if (next !== undefined) this.#admit(next);
    this.#admitWaiting();
  }

  /**
   * Waits until `bytes` fit, and takes them.
   *
   * @param holder - as in {@link tryGrow}, for a request that holds bytes already
   * @throws the signal's reason when it aborts first
   */
  async acquire(bytes: number, signal: AbortSignal, holder?: object): Promise<void> {
    signal.throwIfAborted();
    if (holder === undefined ? this.tryAcquire(bytes) : this.tryGrow(bytes, holder)) return;
    const gate = holder === undefined && bytes > 0 ? this.#gate : undefined;
    if (gate === undefined) return await this.#wait(bytes, signal, holder);
    await gate.enter(signal);
    try {
      signal.throwIfAborted();
      if (this.#hasRoom(bytes)) this.#used += bytes;
      else await this.#wait(bytes, signal, undefined);
    } catch (error) {
      gate.leave();
      throw error;
    }
  }

  #wait(bytes: number, signal: AbortSignal, holder: object | undefined): Promise<void> {
    return new Promise<void>((resolve, reject) => {
      const abort = (): void => {
        this.#waiters.delete(waiter);
        this.#admitWaiting();
        reject(signal.reason);
      };
      const waiter: Waiter = {
        bytes,
        holder,
        admit: () => {
          signal.removeEventListener("abort", abort);
          resolve();
        },
      };
      signal.addEventListener("abort", abort, { once: true });
      this.#waiters.add(waiter);
    });
  }

  /** Returns bytes to the budget. */
  release(bytes: number): void {
    this.#used -= bytes;
    this.#admitWaiting();
    if (bytes > 0) this.#gate?.leave();
  }

  #hasRoom(bytes: number): boolean {
    return this.#waiters.size === 0 && this.#fits(bytes);
  }

  #fits(bytes: number): boolean {
    return this.#used === 0 || this.#used + bytes <= this.#max;
  }

  #admitWaiting(): void {
    for (const waiter of this.#waiters) {
      if (!this.#fits(waiter.bytes)) return;
      this.#admit(waiter);
    }
  }

  #admit(waiter: Waiter): void {
    this.#waiters.delete(waiter);
    this.#used += waiter.bytes;
    waiter.admit();
  }
}
