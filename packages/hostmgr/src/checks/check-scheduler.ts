import {
  assertOptionNames,
  type Clock,
  InvalidInputError,
  monotonicNow,
  type Timer,
} from "@mon/base/internal";
import { crc32, fmix32 } from "@mon/hashring";
import type { CheckOutcome } from "./check-outcome.ts";
import type { CheckResult } from "./check-state.ts";
import { type Due, DueQueue } from "./due-queue.ts";
import { Lateness } from "./lateness.ts";

/** A check that runs at an interval. */
export interface ScheduledCheck {
  readonly checkId: string;
  readonly intervalMs: number;
  /** Less than the interval. */
  readonly timeoutMs: number;
  /** Runs the check once. It has to settle soon after the signal aborts, and must not reject. */
  run(signal: AbortSignal): Promise<CheckOutcome>;
}

export interface CheckSchedulerDeps {
  readonly clock: Clock;
  /** Called with each result. Must not throw. */
  readonly checked: (hostKey: string, result: CheckResult) => void;
  /** The current factor for timeouts, at least 1. */
  readonly stretch?: () => number;
}

export interface CheckSchedulerOptions {
  /** The maximum number of concurrent runs. Default 256. Further runs wait, and start late. */
  readonly concurrency: number;
  /** The maximum number of checks. Default 200,000. Beyond it, `set` throws. */
  readonly checksMax: number;
}

export const defaultCheckSchedulerOptions: CheckSchedulerOptions = Object.freeze({
  concurrency: 256,
  checksMax: 200_000,
});

export interface CheckSchedulerStats {
  readonly checks: number;
  readonly running: number;
  readonly waiting: number;
  readonly runs: number;
  readonly timeouts: number;
  /** Runs that were skipped because the previous one was still running or waiting. */
  readonly skipped: number;
  /** How late runs started. */
  readonly latenessMs: { readonly p50: number; readonly p99: number; readonly max: number };
}

interface Entry extends Due {
  readonly hostKey: string;
  readonly check: ScheduledCheck;
  dueMs: number;
  /** When the waiting run was due. */
  wantedMs: number;
  state: "idle" | "waiting" | "running";
  isGone: boolean;
  /** Cancels the running check. */
  abort: AbortController | undefined;
}

/** The scheduler wakes at least this often, so that it notices when the clock was set back. */
const sleepMsMax = 1_000;
/** A stretched timeout takes at most this share of the interval. */
const stretchShareMax = 0.9;

/**
 * Runs checks at their intervals. The hash of a host's key decides when in the interval its checks run: this spreads them evenly,
 * and does not change with restarts or a new owner. A check never overlaps itself. At the limit of concurrent runs checks start
 * late, which is counted, and a run that is due again by then is skipped.
 *
 * created → running → stopped. One timer, whatever the number of checks; adding one and running one are O(log checks).
 */
export class CheckScheduler {
  readonly #deps: CheckSchedulerDeps;
  readonly #options: CheckSchedulerOptions;
  readonly #hosts = new Map<string, Map<string, Entry>>();
  readonly #queue = new DueQueue<Entry>();
  /** Due runs that wait for others to end, in order. */
  #waiting: Entry[] = [];
  readonly #running = new Set<{ readonly abort: AbortController; readonly ended: Promise<void> }>();
  #timer: Timer | undefined;
  #timerMs = Number.POSITIVE_INFINITY;
  #state: "created" | "running" | "stopped" = "created";
  #lastMs = Number.NEGATIVE_INFINITY;
  #checks = 0;
  #gone = 0;
  #runs = 0;
  #timeouts = 0;
  #skipped = 0;
  readonly #lateness = new Lateness();

  constructor(deps: CheckSchedulerDeps, options: Partial<CheckSchedulerOptions> = {}) {
    assertOptionNames("CheckScheduler", options, Object.keys(defaultCheckSchedulerOptions));
    this.#deps = deps;
    this.#options = { ...defaultCheckSchedulerOptions, ...options };
    for (const [name, value] of Object.entries(this.#options)) {
      if (!Number.isInteger(value) || value < 1)
        throw new InvalidInputError(`expected ${name} to be an integer of at least 1, got ${value}`);
    }
  }

  get state(): "created" | "running" | "stopped" {
    return this.#state;
  }

  start(): void {
    if (this.#state !== "created") return;
    this.#state = "running";
    for (const entry of this.#queue.takeAll()) this.#enqueue(entry);
    this.#arm();
  }

  /** Cancels running checks without a result, and waits for them. Idempotent. */
  async stop(): Promise<void> {
    this.#state = "stopped";
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#waiting = [];
    for (const { abort } of this.#running) abort.abort(new Error("the checks were stopped"));
    await Promise.all([...this.#running].map(({ ended }) => ended));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  /**
   * Replaces the checks of a host. A check that is the same object as before continues undisturbed; a removed one is cancelled
   * without a result.
   *
   * @throws {RangeError} for a timeout that is not less than its interval, a duplicate id, or too many checks; then nothing
   *   changes
   */
  set(hostKey: string, checks: readonly ScheduledCheck[]): void {
    const before = this.#hosts.get(hostKey) ?? new Map<string, Entry>();
    const after = this.#checks - before.size + checks.length;
    if (after > this.#options.checksMax)
      throw new InvalidInputError(`the limit of ${this.#options.checksMax} checks is reached`);
    if (new Set(checks.map(({ checkId }) => checkId)).size !== checks.length)
      throw new InvalidInputError(`two checks of ${hostKey} have the same checkId`);
    for (const { checkId, intervalMs, timeoutMs } of checks) {
      if (!(timeoutMs > 0 && timeoutMs < intervalMs))
        throw new InvalidInputError(
          `expected timeoutMs of ${checkId} from 1 to ${intervalMs - 1}, got ${timeoutMs}`,
        );
    }
    const entries = new Map<string, Entry>();
    for (const check of checks) {
      const old = before.get(check.checkId);
      const isKept = old?.check === check;
      if (isKept) before.delete(check.checkId);
      entries.set(check.checkId, isKept ? old : this.#newEntry(hostKey, check));
    }
    for (const entry of before.values()) this.#drop(entry);
    if (entries.size === 0) this.#hosts.delete(hostKey);
    else this.#hosts.set(hostKey, entries);
    this.#checks = after;
    this.#sweep();
    this.#arm();
  }

  /** Keys of the hosts that have checks. */
  get hostKeys(): IterableIterator<string> {
    return this.#hosts.keys();
  }

  stats(): CheckSchedulerStats {
    return {
      checks: this.#checks,
      running: this.#running.size,
      waiting: this.#waiting.length,
      runs: this.#runs,
      timeouts: this.#timeouts,
      skipped: this.#skipped,
      latenessMs: {
        p50: this.#lateness.quantileMs(0.5),
        p99: this.#lateness.quantileMs(0.99),
        max: this.#lateness.maxMs,
      },
    };
  }

  #newEntry(hostKey: string, check: ScheduledCheck): Entry {
    const entry: Entry = {
      hostKey,
      check,
      dueMs: 0,
      wantedMs: 0,
      state: "idle",
      isGone: false,
      abort: undefined,
    };
    this.#enqueue(entry);
    return entry;
  }

  #enqueue(entry: Entry): void {
    entry.dueMs = nextTurnMs(entry.hostKey, entry.check.intervalMs, this.#deps.clock.now());
    this.#queue.add(entry);
  }

  #drop(entry: Entry): void {
    entry.isGone = true;
    this.#gone++;
    entry.abort?.abort(new Error("the check was removed"));
    if (entry.state === "waiting") this.#waiting = this.#waiting.filter((each) => each !== entry);
  }

  /** Removes deleted checks from the queue when they outnumber the others. */
  #sweep(): void {
    if (this.#gone <= 1_000 + this.#checks) return;
    for (const entry of this.#queue.takeAll()) if (!entry.isGone) this.#queue.add(entry);
    this.#gone = 0;
  }

  #arm(): void {
    if (this.#state !== "running") return;
    const next = this.#queue.peek();
    if (next === undefined) return;
    const now = this.#deps.clock.now();
    const atMs = Math.min(next.dueMs, now + sleepMsMax);
    if (this.#timer !== undefined && this.#timerMs <= atMs && this.#timerMs >= now - sleepMsMax) return;
    this.#timer?.cancel();
    this.#timerMs = atMs;
    this.#timer = this.#deps.clock.setTimeout(() => this.#wake(), Math.max(0, atMs - now));
  }

  #wake(): void {
    this.#timer = undefined;
    const now = this.#deps.clock.now();
    // The clock was set back. Reschedule all checks, or they would pause until it has caught up.
    if (now < this.#lastMs) for (const entry of this.#queue.takeAll()) this.#enqueue(entry);
    this.#lastMs = now;
    for (;;) {
      const entry = this.#queue.peek();
      if (entry === undefined || entry.dueMs > now) break;
      this.#queue.take();
      if (entry.isGone) {
        this.#gone--;
        continue;
      }
      const wantedMs = entry.dueMs;
      this.#enqueue(entry);
      if (entry.state !== "idle") {
        this.#skipped++;
        continue;
      }
      entry.wantedMs = wantedMs;
      entry.state = "waiting";
      this.#waiting.push(entry);
    }
    this.#begin();
    this.#arm();
  }

  /** Starts waiting runs up to the limit. */
  #begin(): void {
    const room = this.#options.concurrency - this.#running.size;
    if (room <= 0 || this.#waiting.length === 0) return;
    for (const entry of this.#waiting.splice(0, room)) this.#run(entry);
  }

  #run(entry: Entry): void {
    const { clock, checked, stretch } = this.#deps;
    const { hostKey, check } = entry;
    const beganMs = clock.now();
    const beganAt = monotonicNow(clock);
    this.#lateness.add(Math.max(0, beganMs - entry.wantedMs));
    this.#runs++;
    entry.state = "running";
    const timeoutMs = Math.max(
      check.timeoutMs,
      Math.min(check.timeoutMs * (stretch?.() ?? 1), check.intervalMs * stretchShareMax),
    );
    const abort = new AbortController();
    entry.abort = abort;
    let isReported = false;
    const report = (outcome: CheckOutcome): void => {
      if (isReported || entry.isGone || this.#state !== "running") return;
      isReported = true;
      const durationMs = Math.max(0, monotonicNow(clock) - beganAt);
      checked(hostKey, { ...outcome, checkId: check.checkId, atMs: beganMs, durationMs });
    };
    const timer = clock.setTimeout(() => {
      this.#timeouts++;
      const reason = `no answer within ${Math.round(timeoutMs)} ms`;
      abort.abort(new Error(reason));
      report({ status: "critical", output: reason });
    }, timeoutMs);
    const ended = check.run(abort.signal).then(report, (error: unknown) => {
      report({ status: "critical", output: error instanceof Error ? error.message : String(error) });
    });
    const run = {
      abort,
      ended: ended.finally(() => {
        timer.cancel();
        this.#running.delete(run);
        entry.state = "idle";
        entry.abort = undefined;
        if (this.#state === "running") this.#begin();
      }),
    };
    this.#running.add(run);
  }
}

/**
 * The next time after now at which a host's check is due: `offset + k × interval`, where the offset is a hash of the host's key.
 * Each broker computes the same time, also after a restart.
 */
export function nextTurnMs(hostKey: string, intervalMs: number, nowMs: number): number {
  const offset = fmix32(crc32(hostKey)) % intervalMs;
  return Math.floor((nowMs - offset) / intervalMs + 1) * intervalMs + offset;
}
