/**
 * Schedules the query work of a thread. If each query yielded with `setImmediate`, eight of them would take eight slices of every turn
 * of the event loop, and a write, which needs several turns, would wait for all of those. Instead, one query runs for each turn, and
 * only when the loop has nothing else to do.
 */
import { setImmediate } from "node:timers";

/** How a query is scheduled. */
export interface QueryTurnOptions {
  /** Gives the query precedence over all others, however long it runs. */
  readonly isRule?: boolean;
  /** Each turn counts this many times, for a query that runs on as many threads. Default 1. */
  readonly weight?: number;
  /** Called once, when the query has used {@link shortTurnsMax} turns. */
  readonly onLong?: () => void;
  /** Called once, when the query has used a whole quantum. */
  readonly onQuantum?: () => void;
}

export interface QueryTurnsDeps {
  /** A monotonic clock, in milliseconds. */
  readonly now: () => number;
  readonly setImmediate: (callback: () => void) => unknown;
}

/** A query counts as long after this many turns. Queries yield after about a millisecond of work. */
export const shortTurnsMax = 24;
/**
 * A long query keeps the thread for this many turns before the next long one gets it. If they alternated after each turn, all their series
 * would be in memory together, and would live long enough for the garbage collector to copy them.
 */
export const turnsPerQuantum = 256;
/** A turn of the event loop that took longer than this has done other work, and more of that may be ready. */
const idleTurnMsMax = 0.1;
/** Queries get a turn after this long even if the loop is never idle, which leaves them about a tenth of the thread. */
const waitMsMax = 8;
/** One in this many turns goes to the query that has waited longest, so that none starves. */
const oldestEvery = 16;

interface Query extends QueryTurnOptions {
  turns: number;
  /** False for other work that takes turns, such as a read for another broker. */
  readonly isRegistered?: boolean;
  /** Its rank while it is long. Each quantum puts it behind all others. */
  longRank?: number;
}

interface Waiter {
  /** Lower ranks run first. */
  readonly rank: number;
  readonly resume: () => void;
}

/** What a pause holds back once it is long: registered queries, or also other work that takes turns, such as reads for other brokers. */
export type PauseScope = "queries" | "work";

/** Long queries have the ranks above these. */
const ranks = { rule: 0, short: 1 } as const;

/** Gives turns to rules, then to short queries, then to long ones. A query is identified by its abort signal. */
export class QueryTurns {
  readonly #deps: QueryTurnsDeps;
  readonly #queries = new WeakMap<AbortSignal, Query>();
  /** The oldest is first. The callers' limits on concurrent queries bound its length. */
  readonly #waiting: Waiter[] = [];
  /** The long queries that wait for the end of all pauses. */
  readonly #paused: Waiter[] = [];
  readonly #pauses: Record<PauseScope, number> = { queries: 0, work: 0 };
  #isScheduled = false;
  #given = 0;
  #lastRank: number = ranks.short;
  /** When the last turn of the event loop ended, and since when no query has had a turn. */
  #turnEndMs = 0;
  #waitStartMs: number | undefined;

  constructor(deps: QueryTurnsDeps) {
    this.#deps = deps;
  }

  register(signal: AbortSignal, options: QueryTurnOptions): void {
    this.#queries.set(signal, { ...options, turns: 0, isRegistered: true });
  }

  next(signal: AbortSignal | undefined, cost: number): Promise<void> {
    if (signal === undefined) return this.#wait(this.#lastRank);
    const rank = this.#charge(signal, cost);
    const isHeld = this.#pauses.work > 0 || (this.isPaused && this.#queries.get(signal)!.isRegistered);
    if (isHeld && rank > ranks.short && !signal.aborted)
      return new Promise((resume) => void this.#paused.push({ rank, resume }));
    return this.#wait(rank);
  }

  /** Whether there is a pause with the scope `queries`. */
  get isPaused(): boolean {
    return this.#pauses.queries > 0;
  }

  pause(scope: PauseScope = "queries"): Disposable {
    this.#pauses[scope]++;
    return { [Symbol.dispose]: () => this.#endPause(scope) };
  }

  /** Each paused query gets a turn even if other pauses continue, because it may have been aborted. */
  #endPause(scope: PauseScope): void {
    this.#pauses[scope]--;
    this.#waiting.push(...this.#paused.splice(0));
    if (!this.#isScheduled) this.#schedule();
  }

  nextInBackground(): Promise<void> {
    return this.#wait(Number.POSITIVE_INFINITY);
  }

  #wait(rank: number): Promise<void> {
    return new Promise((resume) => {
      this.#waiting.push({ rank, resume });
      if (!this.#isScheduled) this.#schedule();
    });
  }

  /** Counts turns of a query, and returns its rank. */
  #charge(signal: AbortSignal, turns: number): number {
    const query = this.#queries.get(signal) ?? { turns: 0 };
    this.#queries.set(signal, query);
    const quanta = Math.floor(query.turns / turnsPerQuantum);
    query.turns += turns * (query.weight ?? 1);
    const becomesLong = query.longRank === undefined && query.turns >= shortTurnsMax;
    if (becomesLong || query.turns >= (quanta + 1) * turnsPerQuantum) query.longRank = ++this.#lastRank;
    if (becomesLong) query.onLong?.();
    if (quanta === 0 && query.turns >= turnsPerQuantum) query.onQuantum?.();
    return query.isRule ? ranks.rule : (query.longRank ?? ranks.short);
  }

  readonly #schedule = (): void => {
    this.#isScheduled = this.#waiting.length > 0;
    if (!this.#isScheduled) return;
    this.#turnEndMs = this.#deps.now();
    this.#waitStartMs ??= this.#turnEndMs;
    // Node runs promise callbacks between two immediates, so the second one runs when the resumed query has yielded again.
    this.#deps.setImmediate(this.#resumeOne);
    this.#deps.setImmediate(this.#schedule);
  };

  readonly #resumeOne = (): void => {
    const nowMs = this.#deps.now();
    if (nowMs - this.#turnEndMs > idleTurnMsMax && nowMs - this.#waitStartMs! < waitMsMax) return;
    this.#waitStartMs = undefined;
    const waiting = this.#waiting;
    let first = 0;
    if (++this.#given % oldestEvery !== 0)
      for (let i = 1; i < waiting.length; i++) if (waiting[i]!.rank < waiting[first]!.rank) first = i;
    waiting.splice(first, 1)[0]!.resume();
  };
}

/** A thread has one event loop, and therefore one scheduler. */
const turns = new QueryTurns({ now: () => performance.now(), setImmediate });

/**
 * Yields to the event loop, and resolves when it is the query's turn again. Call it after about a millisecond of work.
 *
 * @param signal - identifies the query, and is not checked; work without one is scheduled like a long query
 * @param cost - the turns to count against the query; 0 for work that all queries share, such as building an index
 */
export function nextQueryTurn(signal?: AbortSignal, cost = 1): Promise<void> {
  return turns.next(signal, cost);
}

/**
 * Resolves when no query is waiting, or after queries have had several turns. Call it before each step of background work, which would
 * otherwise precede queries as writes do.
 */
export function nextBackgroundTurn(): Promise<void> {
  return turns.nextInBackground();
}

/** Gives the registered long queries of this thread no turns, except for rules, until the result is disposed. Dispose it once. */
export function pauseLongQueries(): Disposable {
  return turns.pause();
}

/** Like {@link pauseLongQueries}, but also pauses reads for other brokers. Keep it brief, or those reads time out. */
export function pauseLongWork(): Disposable {
  return turns.pause("work");
}

export function areLongQueriesPaused(): boolean {
  return turns.isPaused;
}

/** Sets how the query with this signal is scheduled on this thread. */
export function registerQuery(signal: AbortSignal, options: QueryTurnOptions): void {
  turns.register(signal, options);
}
