/** The clock of a {@link RequestScheduler}. */
export interface SchedulerDeps {
  now(): number;
  setTimeout(task: () => void, delayMs: number): unknown;
}

/** Refreshes are this far apart, which is under four a second and leaves room for the status request. */
const SPACING_MS = 260;
/** A burst of first requests delays refreshes by at most this long. */
const DEBT_MS_MAX = 4_000;

/**
 * Keeps an open page at five requests a second or fewer, however many charts it has. A request that the user waits for is sent at
 * once. Refreshes wait in a queue, which has at most the pending requests of the mounted queries.
 */
export class RequestScheduler {
  readonly #deps: SchedulerDeps;
  readonly #refreshes = new WeakSet<AbortSignal>();
  readonly #queue = new Set<() => void>();
  #nextAtMs = 0;
  #isWaiting = false;

  constructor(deps: SchedulerDeps) {
    this.#deps = deps;
  }

  /** Treats all further requests with this signal as refreshes. */
  deprioritise(signal: AbortSignal): void {
    this.#refreshes.add(signal);
  }

  /** Resolves when a request may be sent. @throws the signal's reason if it aborts first */
  async admit(signal: AbortSignal | undefined): Promise<void> {
    signal?.throwIfAborted();
    if (signal === undefined || !this.#refreshes.has(signal)) return this.#charge();
    return new Promise((resolve, reject) => {
      const release = (): void => {
        signal.removeEventListener("abort", abort);
        resolve();
      };
      const abort = (): void => {
        this.#queue.delete(release);
        reject(signal.reason);
      };
      signal.addEventListener("abort", abort, { once: true });
      this.#queue.add(release);
      this.#drain();
    });
  }

  #charge(): void {
    const nowMs = this.#deps.now();
    this.#nextAtMs = Math.min(Math.max(this.#nextAtMs, nowMs) + SPACING_MS, nowMs + DEBT_MS_MAX);
  }

  #drain(): void {
    for (const release of this.#queue) {
      if (this.#isWaiting) return;
      const waitMs = this.#nextAtMs - this.#deps.now();
      if (waitMs > 0) {
        this.#isWaiting = true;
        this.#deps.setTimeout(() => {
          this.#isWaiting = false;
          this.#drain();
        }, waitMs);
        return;
      }
      this.#queue.delete(release);
      this.#charge();
      release();
    }
  }
}
