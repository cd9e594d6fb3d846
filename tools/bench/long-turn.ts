import type { SelfTime } from "./cpu-profile.ts";

/** An event loop turn that used much CPU time. The times are from the watched process's `performance.now`. */
export interface LongTurn {
  readonly startMs: number;
  readonly endMs: number;
  /** Processor time of the loop's thread, user and system. */
  readonly cpuMs: number;
}

/** A turn is long if it uses more CPU time than this, in milliseconds. */
export const longTurnMs = 10;

/** The number of longest turns that are kept for each period. */
const longTurnsMax = 5;

/** A garbage collection that held up the thread. */
export interface Collection {
  readonly kind: string;
  readonly startMs: number;
  readonly durationMs: number;
}

/** What a long turn was spent on. */
export interface TurnCause {
  readonly collections: readonly Collection[];
  /** The functions that ran, by sampled self time, highest first. */
  readonly functions: readonly SelfTime[];
}

/** The longest of some turns, longest first. */
export function longest<Turn extends LongTurn>(turns: readonly Turn[]): Turn[] {
  return turns.toSorted((a, b) => b.cpuMs - a.cpuMs).slice(0, longTurnsMax);
}

/** Returns the garbage collections that overlap a turn. */
export function collectionsIn(turn: LongTurn, collections: readonly Collection[]): Collection[] {
  return collections.filter(
    ({ startMs, durationMs }) => startMs < turn.endMs && startMs + durationMs > turn.startMs,
  );
}
