/** Runs a task again and again, one round at a time. The callers that arrive during a round share the next one. */
export class Rounds<T> {
  readonly #task: () => Promise<T>;
  #last: Promise<unknown> = Promise.resolve();
  #next: Promise<T> | undefined;

  constructor(task: () => Promise<T>) {
    this.#task = task;
  }

  /** Returns the result of a round that begins after this call. */
  run(): Promise<T> {
    if (this.#next !== undefined) return this.#next;
    this.#next = this.#last.then(() => {
      this.#next = undefined;
      return this.#task();
    });
    this.#last = this.#next.catch(() => {});
    return this.#next;
  }

  /** Waits for the rounds that were asked for; never rejects. */
  async idle(): Promise<void> {
    await this.#last;
  }
}
