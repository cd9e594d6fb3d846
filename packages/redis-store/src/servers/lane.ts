import { backoffMs } from "@mon/base/internal";
import type { Link, LinkError } from "../wire/link.ts";

/** How a lane gets its links. */
export interface LaneDeps {
  /** Opens a link that can be used at once. */
  readonly open: (signal: AbortSignal) => Promise<Link>;
  /** Returns a random number in [0, 1). */
  readonly random: () => number;
  /** Called when a link has been opened. */
  readonly onOpened: () => void;
  /** Called when a link has ended, or could not be opened. */
  readonly onFailed: (error: LinkError) => void;
}

/** The range of the delay between attempts to connect. */
export interface LaneOptions {
  readonly reconnectDelayMsMin: number;
  readonly reconnectDelayMsMax: number;
}

/**
 * Maintains one link to a server, and reconnects whenever the link ends. It uses exponential backoff with jitter, so that many
 * clients do not reconnect at the same time.
 */
export class Lane {
  readonly #deps: LaneDeps;
  readonly #options: LaneOptions;
  readonly #stopped = new AbortController();
  #link: Link | undefined;
  #failure: LinkError | undefined;
  #failures = 0;
  #timer: NodeJS.Timeout | undefined;
  #nextAttemptAtMs = 0;
  #attempt: Promise<void>;

  /** Begins to connect. */
  constructor(options: LaneOptions, deps: LaneDeps) {
    this.#options = options;
    this.#deps = deps;
    this.#attempt = this.#open();
  }

  /** The link, when it is open. */
  get link(): Link | undefined {
    return this.#link?.isOpen ? this.#link : undefined;
  }

  /** Why there is no link; undefined while there is one, or before the first attempt has ended. */
  get failure(): LinkError | undefined {
    return this.link === undefined ? this.#failure : undefined;
  }

  /** Returns the time until the next attempt to connect, in milliseconds; 0 during an attempt. */
  waitMs(): number {
    return Math.max(0, this.#nextAttemptAtMs - performance.now());
  }

  /** Resolves when the current attempt to connect has ended. It never rejects. */
  get attempt(): Promise<void> {
    return this.#attempt;
  }

  /** Closes the current link, if there is one, which makes the lane reconnect. */
  renew(reason: string): void {
    this.#link?.close(reason);
  }

  /** Disconnects and stops reconnecting. Idempotent. */
  close(): void {
    this.#stopped.abort();
    clearTimeout(this.#timer);
    this.#link?.close();
  }

  async #open(): Promise<void> {
    const { signal } = this.#stopped;
    let link: Link;
    try {
      link = await this.#deps.open(signal);
    } catch (error) {
      if (signal.aborted) return;
      // `open` rejects only with LinkError.
      this.#again(error as LinkError);
      return;
    }
    if (signal.aborted || !link.isOpen) {
      link.close();
      if (!signal.aborted) this.#again(await link.ended);
      return;
    }
    this.#link = link;
    this.#failures = 0;
    void link.ended.then((error) => {
      if (!signal.aborted) this.#again(error);
    });
    this.#deps.onOpened();
  }

  #again(error: LinkError): void {
    const { reconnectDelayMsMin, reconnectDelayMsMax } = this.#options;
    const fullMs = backoffMs(this.#failures, reconnectDelayMsMin, reconnectDelayMsMax);
    this.#failures++;
    this.#failure = error;
    const delayMs = fullMs * (0.5 + this.#deps.random() / 2);
    this.#nextAttemptAtMs = performance.now() + delayMs;
    this.#timer = setTimeout(() => {
      this.#attempt = this.#open();
    }, delayMs).unref();
    this.#deps.onFailed(error);
  }
}
