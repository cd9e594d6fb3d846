/** Counts the in-flight changes to a broker's store, by the epoch under which they began. */
export class UnderWay {
  readonly #counts = new Map<number, number>();
  readonly #drains = new Set<() => void>();

  /** Runs a change. It is counted synchronously, before the first `await`. */
  async run<Value>(epoch: number, change: () => Promise<Value>): Promise<Value> {
    this.#counts.set(epoch, (this.#counts.get(epoch) ?? 0) + 1);
    try {
      return await change();
    } finally {
      const left = this.#counts.get(epoch)! - 1;
      if (left > 0) this.#counts.set(epoch, left);
      else this.#counts.delete(epoch);
      for (const check of this.#drains) check();
    }
  }

  /** Resolves when all changes that began under older epochs have finished. */
  drained(epoch: number): Promise<void> {
    return new Promise((resolve) => {
      const check = (): void => {
        for (const older of this.#counts.keys()) if (older < epoch) return;
        this.#drains.delete(check);
        resolve();
      };
      this.#drains.add(check);
      check();
    });
  }
}
