import { monotonicNow } from "@mon/base/internal";
import type { Clock, Timer } from "./clock.ts";

export interface SilenceWatchDeps {
  readonly clock: Clock;
  /** How long a broker that owes an answer may be silent, in milliseconds. */
  readonly timeoutMs: number;
  /** Whether the broker owes an answer now. */
  readonly isOwed: () => boolean;
  /** Pings the broker; its answer calls {@link SilenceWatch.heard}. */
  readonly ask: () => void;
  /** Called when the broker is silent. The signal is aborted when it answers again or the watch ends. */
  readonly onSilent: (signal: AbortSignal) => void;
}

/** The number of checks within one silence timeout. */
const looks = 4;

/**
 * Detects a broker that has stopped responding while its connection stays open, because its process is suspended or the network
 * is cut. A broker that is merely slow to store reports still answers the ping that is sent after half of the timeout.
 *
 * There is one timer, and only while an answer is awaited.
 */
export class SilenceWatch {
  readonly #deps: SilenceWatchDeps;
  #timer: Timer | undefined;
  #heardMs = 0;
  /** When an unanswered ping was sent. */
  #askedMs: number | undefined;
  #silence: AbortController | undefined;

  constructor(deps: SilenceWatchDeps) {
    this.#deps = deps;
  }

  /** The broker owes an answer from now on. */
  expectAnswer(): void {
    if (this.#timer !== undefined) return;
    this.heard();
    this.#schedule();
  }

  /** The broker sent something. */
  heard(): void {
    this.#heardMs = monotonicNow(this.#deps.clock);
    this.#askedMs = undefined;
    this.#silence?.abort();
    this.#silence = undefined;
  }

  stop(): void {
    this.#timer?.clear();
    this.#silence?.abort();
  }

  #schedule(): void {
    const { clock, timeoutMs } = this.#deps;
    this.#timer = clock.setTimeout(() => this.#look(), Math.ceil(timeoutMs / looks));
  }

  #look(): void {
    const { ask, clock, isOwed, onSilent, timeoutMs } = this.#deps;
    this.#timer = undefined;
    if (!isOwed()) return;
    this.#schedule();
    if (this.#silence !== undefined) return;
    const nowMs = monotonicNow(clock);
    // The broker gets half of the timeout from the ping, even if this process was suspended before sending it.
    if (nowMs - (this.#askedMs ?? this.#heardMs) < timeoutMs / 2) return;
    if (this.#askedMs === undefined) {
      this.#askedMs = nowMs;
      ask();
    } else {
      this.#silence = new AbortController();
      onSilent(this.#silence.signal);
    }
  }
}
