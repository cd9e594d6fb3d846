/** One heartbeat response. Times are in milliseconds. */
export interface HeartbeatOutcome {
  /** The time since the first ping that the member had not answered. */
  readonly waitedMs: number;
  /** How much of that time the event loop of either broker may have been busy. */
  readonly busyMs: number;
  /** Whether the member is so busy that its load explains calls that have timed out. */
  readonly isSaturated: boolean;
}

const heartbeatsKept = 40;
/** A response is late if it takes this much longer than the fastest one. TCP needs at least 200 ms to repeat a lost packet. */
const lateMs = 150;
/** A late response gets a point for each started second, and a timeout gets the maximum. One outage stays below the threshold. */
const points = { max: 3, threshold: 8 } as const;

/** Scores the recent calls to one member: its late heartbeats, and the writes and reads that have timed out. */
export class CallOutcomes {
  readonly #points: number[] = [];
  #fastestMs = Number.POSITIVE_INFINITY;
  #hasTimeout = false;

  /** The score as a multiple of its threshold. */
  get level(): number {
    return this.#points.reduce((sum, each) => sum + each, 0) / points.threshold;
  }

  /** All timeouts between two heartbeat responses count as one. */
  noteTimeout(): void {
    this.#hasTimeout = true;
  }

  noteHeartbeat({ waitedMs, busyMs, isSaturated }: HeartbeatOutcome): void {
    this.#fastestMs = Math.min(this.#fastestMs, waitedMs);
    const delayMs = waitedMs - this.#fastestMs - busyMs;
    const ofDelay = delayMs < lateMs ? 0 : Math.min(points.max, Math.ceil(delayMs / 1_000));
    this.#points.push(this.#hasTimeout && !isSaturated ? points.max : ofDelay);
    if (this.#points.length > heartbeatsKept) this.#points.shift();
    this.#hasTimeout = false;
  }

  /** Forgets the outcomes so far, because their cause has turned out to be another one. */
  clear(): void {
    this.#points.length = 0;
  }
}
