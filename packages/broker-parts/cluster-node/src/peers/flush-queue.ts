/** A FIFO queue that is consumed as an async iterable. It is unbounded, so its user must limit what it adds. */
export class FlushQueue<Item> implements AsyncIterable<Item> {
  #items: Item[] = [];
  #hasEnded = false;
  #wake: (() => void) | undefined;

  put(item: Item): void {
    this.#items.push(item);
    this.#wake?.();
  }

  /** Ends the iteration after the queued items have been consumed. */
  end(): void {
    this.#hasEnded = true;
    this.#wake?.();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Item> {
    for (;;) {
      const items = this.#items;
      this.#items = [];
      yield* items;
      if (this.#items.length > 0) continue;
      if (this.#hasEnded) return;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }
}
