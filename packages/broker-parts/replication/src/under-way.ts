/** Counts the changes of a broker's store that have begun and not ended, by the epoch under which they began. */
export class UnderWay {
  readonly #counts = new Map<number, number>();
  readonly #drains = new Set<() => void>();

  /** Runs a change. It counts from this turn of the event loop on. */
  async run<Value>(epoch: number, change: () => Promise<Value>): Promise<Value> {
    this.#counts.set(epoch, (this.#counts.get(epoch) ?? 0) + 1);
    try {
      return await change();
    } finally {
      const left = this.#counts.get(epoch)! - 1;
      if (left > 0) this.#counts.set(epoch, left);
      else this.#counts.delete(epoch);
      for (const look of this.#drains) look();
    }
  }

  /** Resolves when nothing that began under an epoch before this one is under way any more. */
  drained(epoch: number): Promise<void> {
    return new Promise((resolve) => {
      const look = (): void => {
        for (const older of this.#counts.keys()) if (older < epoch) return;
        this.#drains.delete(look);
        resolve();
      };
      this.#drains.add(look);
      look();
    });
  }
}
