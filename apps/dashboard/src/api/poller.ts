/** The timers and the visibility of a page. */
export interface PollerDeps {
  setTimeout(task: () => void, delayMs: number): unknown;
  clearTimeout(timer: unknown): void;
  /** Whether the page is hidden. */
  isHidden(): boolean;
  /** Calls back whenever `isHidden` changes, until the returned function is called. */
  onVisibilityChange(changed: () => void): () => void;
}

export interface PollerOptions {
  /** Makes one request. It handles its own failures; `signal` aborts when the poller stops. */
  readonly task: (signal: AbortSignal) => Promise<void>;
  /** The time from the end of one request to the start of the next. */
  readonly intervalMs: () => number;
}

/**
 * Repeats a request, one at a time. It pauses while the page is hidden, and polls as soon as the page is visible again.
 *
 *     stopped → polling ⇄ waiting
 *                  ↘ paused (hidden) ↗
 */
export class Poller {
  readonly #options: PollerOptions;
  readonly #deps: PollerDeps;
  readonly #abort = new AbortController();
  #timer: unknown;
  #isPolling = false;
  #unsubscribe: (() => void) | undefined;

  constructor(options: PollerOptions, deps: PollerDeps) {
    this.#options = options;
    this.#deps = deps;
  }

  /** Polls at once, and then repeatedly until {@link stop}. */
  start(): void {
    this.#unsubscribe = this.#deps.onVisibilityChange(() => {
      if (!this.#deps.isHidden()) this.#poll();
    });
    this.#poll();
  }

  /** Stops polling and aborts the pending request. A stopped poller cannot be restarted. */
  stop(): void {
    this.#unsubscribe?.();
    this.#deps.clearTimeout(this.#timer);
    this.#abort.abort();
  }

  #poll(): void {
    this.#deps.clearTimeout(this.#timer);
    const { signal } = this.#abort;
    if (this.#isPolling || signal.aborted || this.#deps.isHidden()) return;
    this.#isPolling = true;
    const again = (): void => {
      this.#isPolling = false;
      if (!signal.aborted)
        this.#timer = this.#deps.setTimeout(() => this.#poll(), this.#options.intervalMs());
    };
    this.#options.task(signal).then(again, again);
  }
}

/** The timers and the visibility of this browser tab. */
export const browserDeps: PollerDeps = {
  setTimeout: (task, delayMs) => window.setTimeout(task, delayMs),
  clearTimeout: (timer) => window.clearTimeout(timer as number | undefined),
  isHidden: () => document.hidden,
  onVisibilityChange(changed) {
    document.addEventListener("visibilitychange", changed);
    return () => document.removeEventListener("visibilitychange", changed);
  },
};
