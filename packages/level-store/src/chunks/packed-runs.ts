/** Runs of many hosts, their numbers in one piece of memory, so that it can be handed to another thread. */
export interface PackedRuns {
  /** The hosts in the order of their runs; one may come again. */
  readonly hostIds: readonly string[];
  /** For each of them, where its runs end in `heads`. */
  readonly hostEnds: Uint32Array;
  /**
   * Of each run {@link headNumbers}: the number of its series, and its kind; where its instants begin among all numbers, where its
   * values do, and how many it has; where its counts of skipped samples begin, 0 when it has none.
   */
  readonly heads: Uint32Array;
  readonly numbers: Float64Array<ArrayBuffer>;
}

export const headNumbers = 6;

/** Packs runs, whose values are decoded into its memory. Instants that follow themselves are stored once. */
export class RunPacker {
  #hostIds: string[] = [];
  #hostEnds: number[] = [];
  #heads: number[] = [];
  #numbers = new Float64Array(512);
  #length = 0;
  readonly #lastInstants = { at: 0, length: 0 };
  readonly #lastSkipped = { at: 0, length: 0 };

  /** The runs that follow are this host's. */
  beginHost(hostId: string): void {
    if (this.#hostIds.at(-1) === hostId) return;
    this.#hostIds.push(hostId);
    this.#hostEnds.push(this.#heads.length);
  }

  /** The memory for the values of the next run; it holds anything. */
  readonly reserve = (length: number): Float64Array => {
    const needed = this.#length + 3 * length;
    if (needed > this.#numbers.length) {
      const grown = new Float64Array(2 * needed);
      grown.set(this.#numbers.subarray(0, this.#length));
      this.#numbers = grown;
    }
    return this.#numbers.subarray(this.#length, this.#length + length);
  };

  /** Adds the run whose values were reserved last, as many as it has instants. */
  add(series: number, kind: number, timestampsMs: ArrayLike<number>, skipped?: ArrayLike<number>): void {
    const { length } = timestampsMs;
    const valuesAt = this.#length;
    this.#length += length;
    const instantsAt = this.#store(timestampsMs, this.#lastInstants);
    const skippedAt = skipped === undefined ? 0 : this.#store(skipped, this.#lastSkipped);
    const end = this.#heads.push(series, kind, instantsAt, valuesAt, length, skippedAt);
    this.#hostEnds[this.#hostEnds.length - 1] = end;
  }

  /** Stores numbers, unless they are the same as the last of their kind. @returns where they are */
  #store(numbers: ArrayLike<number>, last: { at: number; length: number }): number {
    const own = this.#numbers;
    const { length } = numbers;
    let same = 0;
    if (length === last.length) while (same < length && own[last.at + same] === numbers[same]) same++;
    if (same === length) return last.at;
    own.set(numbers, this.#length);
    last.at = this.#length;
    last.length = length;
    this.#length += length;
    return last.at;
  }

  /** Takes the runs since the last call. */
  take(): PackedRuns {
    const runs = {
      hostIds: this.#hostIds,
      hostEnds: new Uint32Array(this.#hostEnds),
      heads: new Uint32Array(this.#heads),
      numbers: this.#numbers.slice(0, this.#length),
    };
    this.#hostIds = [];
    this.#hostEnds = [];
    this.#heads = [];
    this.#length = 0;
    this.#lastInstants.length = this.#lastSkipped.length = 0;
    return runs;
  }
}
