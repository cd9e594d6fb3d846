/**
 * A weighted semaphore that bounds the memory of a selection. Some fetches grow with all series of a host, so each host that
 * makes one is weighted by its number of series. Hosts are admitted in FIFO order. A host that exceeds the limit is admitted
 * alone.
 */
export class SeriesAllowance {
  readonly #seriesMax: number;
  readonly #waiting: { readonly series: number; readonly admit: () => void }[] = [];
  #series = 0;

  constructor(seriesMax: number) {
    this.#seriesMax = seriesMax;
  }

  /** Runs the read of a host. The read awaits `admitted` before each such fetch, and holds its share from then until it ends. */
  async run<Result>(
    series: number,
    read: (admitted: () => Promise<void>) => Promise<Result>,
  ): Promise<Result> {
    let admission: Promise<void> | undefined;
    try {
      return await read(() => {
        admission ??= new Promise((admit) => {
          this.#waiting.push({ series, admit });
          this.#admit();
        });
        return admission;
      });
    } finally {
      if (admission !== undefined) {
        this.#series -= series;
        this.#admit();
      }
    }
  }

  #admit(): void {
    for (let next = this.#waiting[0]; next !== undefined; next = this.#waiting[0]) {
      if (this.#series > 0 && this.#series + next.series > this.#seriesMax) return;
      this.#waiting.shift();
      this.#series += next.series;
      next.admit();
    }
  }
}
