/** How well a store's disk completes synced writes. */
export interface DiskHealth {
  /** Whether a write has been in flight for five seconds. */
  readonly isHung: boolean;
  /** Whether a write has failed, and the directory has not been reopened yet. */
  readonly hasFailed: boolean;
  /** The typical duration of the recent writes, in milliseconds. */
  readonly syncMs: number;
}

/** A write's age is counted in timer ticks, so that a pause of the process does not look like a hung disk. */
const tickMs = 500;
const hungTicks = 10;
export const hungAfterMs: number = tickMs * hungTicks;
/**
 * The idle time shows nothing on a thread that is always busy, so the duration is also counted in short ticks. A timer fires at most once
 * in a turn of the event loop, and a write to a fast disk needs only a few turns, however long they are.
 */
const shortTicks = { ms: 50, ofFastWrite: 3 } as const;
const durationsKept = 9;
/** After a write of this duration, an unused disk is probed until it is fast again. */
const probeFromMs = 100;

/** Times synced writes. It needs only timers, so it still works when a hung disk has filled libuv's thread pool. */
export class DiskProgress {
  readonly #idleNow: () => number;
  /** The oldest is first. */
  readonly #durationsMs: number[] = new Array<number>(durationsKept).fill(0);
  #inFlight = 0;
  #hung = 0;

  /** @param idleNow - a clock that runs only while the event loop waits, so that a busy thread does not look like a slow disk */
  constructor(idleNow: () => number = () => performance.nodeTiming.idleTime) {
    this.#idleNow = idleNow;
  }

  get isHung(): boolean {
    return this.#hung > 0;
  }

  /** The median duration, or that of the last two writes if both were faster. */
  get syncMs(): number {
    const medianMs = this.#durationsMs.toSorted((a, b) => a - b)[durationsKept >> 1]!;
    return Math.min(medianMs, this.#latestMs);
  }

  /** Whether the disk was slow, and no write is in flight that would show whether it still is. */
  get needsProbe(): boolean {
    return this.#inFlight === 0 && this.#latestMs >= probeFromMs;
  }

  /** Waits for a write that has just begun. */
  async track(write: Promise<void>): Promise<void> {
    const startMs = this.#idleNow();
    let ticks = 0;
    const timer = setInterval(() => {
      if (++ticks === hungTicks) this.#hung++;
    }, tickMs).unref();
    let tickedMs = -shortTicks.ofFastWrite * shortTicks.ms;
    const shortTimer = setInterval(() => (tickedMs += shortTicks.ms), shortTicks.ms).unref();
    this.#inFlight++;
    try {
      await write;
    } finally {
      clearInterval(timer);
      clearInterval(shortTimer);
      this.#inFlight--;
      if (ticks >= hungTicks) this.#hung--;
      this.#durationsMs.shift();
      this.#durationsMs.push(Math.max(this.#idleNow() - startMs, tickedMs));
    }
  }

  get #latestMs(): number {
    return Math.max(...this.#durationsMs.slice(-2));
  }
}
