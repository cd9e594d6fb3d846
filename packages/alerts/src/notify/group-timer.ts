import { backoffMs } from "@mon/base/internal";
import type { GroupingOptions } from "./grouping.ts";

/** The bounds of the exponential backoff for retrying a failed notification. */
const retryMsMin = 5_000;
const retryMsMax = 300_000;
/** A periodic group has the bounds of Alertmanager. */
const periodicRetryMsMin = 500;
const periodicRetryMsMax = 60_000;
/** A periodic flush that is at most this late counts as punctual, so that the caller's polling does not shift the period. */
const latenessMsMax = 2_000;

/** Decides when a group of alerts is flushed. A flush stays due until its message is sent, or until it has nothing to send. */
export class GroupTimer {
  readonly #options: GroupingOptions;
  #flushAtMs = Number.POSITIVE_INFINITY;
  #hasFlushed = false;
  #sentAtMs = Number.NEGATIVE_INFINITY;
  /** Set while the group has a message to send. */
  #pending: { readonly sinceMs: number; failures: number; retryAtMs: number } | undefined;

  constructor(options: GroupingOptions) {
    this.#options = options;
  }

  /** When any broker last sent a message. */
  get sentAtMs(): number {
    return this.#sentAtMs;
  }

  isDue(nowMs: number): boolean {
    return nowMs >= Math.max(this.#flushAtMs, this.#pending?.retryAtMs ?? this.#flushAtMs);
  }

  /** Returns the nominal time of a flush that happens now. */
  flushTime(nowMs: number): number {
    const lateMs = nowMs - this.#flushAtMs;
    return this.#options.isPeriodic && lateMs >= 0 && lateMs <= latenessMsMax ? this.#flushAtMs : nowMs;
  }

  /** Records a new alert. The first flush counts from when the oldest alert fired, so neither a restart nor a failover delays it. */
  added(firedAtMs: number): void {
    if (!this.#hasFlushed) this.#flushAtMs = Math.min(this.#flushAtMs, firedAtMs + this.#options.groupWaitMs);
  }

  /** Records that the flush has a message to send, and returns for how long it has had one. */
  pending(nowMs: number): number {
    this.#pending ??= { sinceMs: nowMs, failures: 0, retryAtMs: nowMs };
    return nowMs - this.#pending.sinceMs;
  }

  /** Records that the flush had nothing to send. Unless it `staysDue`, a periodic group then waits for its next interval. */
  skipped(nowMs: number, staysDue: boolean): void {
    const { isPeriodic, groupIntervalMs } = this.#options;
    this.#pending = undefined;
    if (staysDue || !isPeriodic || groupIntervalMs === 0) return;
    this.#hasFlushed = true;
    this.#flushAtMs = nowMs + groupIntervalMs - ((nowMs - this.#flushAtMs) % groupIntervalMs);
  }

  /** Records that any broker has sent a message. Returns false, and has no effect, unless it is later than all known ones. */
  sent(atMs: number): boolean {
    if (atMs <= this.#sentAtMs) return false;
    this.#sentAtMs = atMs;
    this.#hasFlushed = true;
    this.#flushAtMs = atMs + this.#options.groupIntervalMs;
    this.#pending = undefined;
    return true;
  }

  /** Makes a flush due now, which waits for no other broker. */
  expedite(nowMs: number): void {
    this.#flushAtMs = nowMs;
    this.#pending = { sinceMs: Number.NEGATIVE_INFINITY, failures: 0, retryAtMs: nowMs };
  }

  /** Schedules the retry of the pending message. As in Alertmanager, a periodic group tries again at least once in each interval. */
  failed(nowMs: number, isRetryable: boolean): void {
    if (this.#pending === undefined) return;
    const { isPeriodic, groupIntervalMs } = this.#options;
    const [msMin, msMax] = isPeriodic ? [periodicRetryMsMin, periodicRetryMsMax] : [retryMsMin, retryMsMax];
    const backoff = backoffMs(this.#pending.failures++, msMin, msMax);
    const periodicMs = isRetryable ? Math.min(backoff, groupIntervalMs) : groupIntervalMs;
    this.#pending.retryAtMs = nowMs + (isPeriodic ? periodicMs : backoff);
  }
}
