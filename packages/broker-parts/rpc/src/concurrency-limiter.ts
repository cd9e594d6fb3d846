import { Code, ConnectError } from "@connectrpc/connect";

/** Calls that may wait at a time. Twenty people who each open a dashboard of 50 panels at once stay below it. */
const waitingMax = 1_024;

/** Limits the number of calls that run at a time. Further calls are refused by {@link enter}, or queued by {@link wait}. */
export class ConcurrencyLimiter {
  readonly #what: string;
  #max: number;
  #inside = 0;
  /** Each function admits one waiting call. The oldest is first. */
  readonly #waiting = new Set<() => void>();

  /** @param what - the calls, for error messages: "queries" */
  constructor(max: number, what: string) {
    this.#max = max;
    this.#what = what;
  }

  /** Calls at a time. Lowering it does not end calls that are running. */
  get max(): number {
    return this.#max;
  }

  set max(max: number) {
    this.#max = max;
    this.#admitWaiting();
  }

  get inside(): number {
    return this.#inside;
  }

  get waiting(): number {
    return this.#waiting.size;
  }

  /** @returns the function to call when done. @throws {ConnectError} UNAVAILABLE when too many calls are running */
  enter(): () => void {
    if (this.#inside >= this.#max) throw busy(`more than ${this.#max} ${this.#what} at a time`);
    this.#inside++;
    let left = false;
    return () => {
      if (left) return;
      left = true;
      this.#inside--;
      this.#admitWaiting();
    };
  }

  /**
   * Waits until the call may run. Calls are admitted in the order of their arrival.
   *
   * @returns the function to call when done
   * @throws {ConnectError} UNAVAILABLE when the queue is full; DEADLINE_EXCEEDED when `signal` times out, and CANCELED when it is aborted
   */
  async wait(signal: AbortSignal): Promise<() => void> {
    if (this.#inside < this.#max) return this.enter();
    if (signal.aborted) throw this.#abortError(signal);
    if (this.#waiting.size >= waitingMax) throw busy(`${waitingMax} ${this.#what} are waiting already`);
    return await new Promise((resolve, reject) => {
      const admit = (): void => {
        signal.removeEventListener("abort", giveUp);
        resolve(this.enter());
      };
      const giveUp = (): void => {
        this.#waiting.delete(admit);
        reject(this.#abortError(signal));
      };
      this.#waiting.add(admit);
      signal.addEventListener("abort", giveUp, { once: true });
    });
  }

  #admitWaiting(): void {
    for (const admit of this.#waiting) {
      if (this.#inside >= this.#max) return;
      this.#waiting.delete(admit);
      admit();
    }
  }

  #abortError({ reason }: AbortSignal): ConnectError {
    const where = `while waiting for other ${this.#what}, of which ${this.#max} run at a time`;
    const isTimeout = reason instanceof DOMException && reason.name === "TimeoutError";
    return isTimeout
      ? new ConnectError(`timed out ${where}`, Code.DeadlineExceeded)
      : new ConnectError(`cancelled ${where}`, Code.Canceled);
  }
}

function busy(reason: string): ConnectError {
  return new ConnectError(`${reason}: try again shortly`, Code.Unavailable, { "retry-after": "1" });
}
