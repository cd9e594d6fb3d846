import { alignedDelayMs } from "./aligned-timers.ts";

/** Runs a task periodically and whenever it is woken. Runs never overlap, and may come early so that tasks share their wake-ups. */
export class Recurring {
  readonly #work: (signal: AbortSignal) => Promise<void>;
  readonly #periodMs: number;
  readonly #stopped = new AbortController();
  #timer: NodeJS.Timeout | undefined;
  #running: Promise<void> | undefined;
  #isWoken = false;

  /** @param work - must not reject */
  constructor(work: (signal: AbortSignal) => Promise<void>, periodMs: number) {
    this.#work = work;
    this.#periodMs = periodMs;
  }

  /** Runs the task as soon as possible, and periodically from then on. It does nothing after {@link stop}. */
  wake(): void {
    if (this.#stopped.signal.aborted) return;
    if (this.#running !== undefined) {
      this.#isWoken = true;
      return;
    }
    clearTimeout(this.#timer);
    this.#running = this.#run();
  }

  async #run(): Promise<void> {
    // Let the caller of `wake` finish first.
    await Promise.resolve();
    do {
      this.#isWoken = false;
      await this.#work(this.#stopped.signal);
    } while (this.#isWoken && !this.#stopped.signal.aborted);
    this.#running = undefined;
    if (this.#stopped.signal.aborted) return;
    this.#timer = setTimeout(() => this.wake(), alignedDelayMs(this.#periodMs)).unref();
  }

  /** Aborts the running task and waits for it to end. */
  async stop(): Promise<void> {
    this.#stopped.abort();
    clearTimeout(this.#timer);
    await this.#running;
  }
}
