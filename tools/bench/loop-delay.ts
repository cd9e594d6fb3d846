import { createHistogram } from "node:perf_hooks";
import { type LongTurn, longest, longTurnMs } from "./long-turn.ts";

/** A delay longer than this is a stall, in milliseconds: nothing on a broker's main loop may run longer. */
export const stallMs = 20;

/** The delay of an event loop over a period. */
export interface LoopDelayReading {
  /** The number of deadlines that were measured, one per millisecond. */
  readonly count: number;
  readonly p999Ms: number;
  readonly maxMs: number;
  /** Times that the loop was late by more than {@link stallMs}. */
  readonly stalls: number;
  /** The most CPU time that the loop's thread used between two ticks. Unlike a delay, it excludes waiting for a core. */
  readonly cpuMaxMs: number;
  /** The longest turns, longest first. */
  readonly longTurns: readonly LongTurn[];
}

const intervalMs = 1;
/** Longer delays are capped at one minute. */
const delayUsMax = 60_000_000;

/**
 * Measures event loop delay without coordinated omission. A deadline falls on every millisecond, so a stall of 100 ms records
 * a hundred delays: 100 ms, 99 ms and so on. This is the delay that a heartbeat arriving at a random time would see. A
 * histogram of the gaps between ticks would count the stall only once.
 *
 * The caller ticks about every millisecond, so even an idle loop shows delays of up to 1 ms.
 */
export class LoopDelay {
  readonly #histogram = createHistogram({ lowest: 1, highest: delayUsMax, figures: 3 });
  #longTurns: LongTurn[] = [];
  #dueMs: number;
  #tickedMs: number;
  #stalls = 0;
  #cpuMs: number;
  #cpuMaxMs = 0;

  /** Starts measuring. The arguments are the same as those of {@link tick}. */
  constructor(nowMs: number, cpuMs: number) {
    this.#dueMs = nowMs + intervalMs;
    this.#tickedMs = nowMs;
    this.#cpuMs = cpuMs;
  }

  /**
   * @param nowMs - on a monotonic clock
   * @param cpuMs - processor time that the thread has spent, user and system
   */
  tick(nowMs: number, cpuMs: number): void {
    const turn: LongTurn = { startMs: this.#tickedMs, endMs: nowMs, cpuMs: cpuMs - this.#cpuMs };
    this.#cpuMaxMs = Math.max(this.#cpuMaxMs, turn.cpuMs);
    if (turn.cpuMs > longTurnMs) this.#longTurns = longest([...this.#longTurns, turn]);
    this.#cpuMs = cpuMs;
    this.#tickedMs = nowMs;
    if (nowMs - this.#dueMs > stallMs) this.#stalls++;
    for (; this.#dueMs <= nowMs; this.#dueMs += intervalMs) {
      const delayUs = Math.round((nowMs - this.#dueMs) * 1_000);
      this.#histogram.record(Math.min(Math.max(delayUs, 1), delayUsMax));
    }
  }

  read(): LoopDelayReading {
    const { count } = this.#histogram;
    return {
      count,
      p999Ms: count === 0 ? 0 : this.#histogram.percentile(99.9) / 1_000,
      maxMs: count === 0 ? 0 : this.#histogram.max / 1_000,
      stalls: this.#stalls,
      cpuMaxMs: this.#cpuMaxMs,
      longTurns: this.#longTurns,
    };
  }
}
