/** Runs of many hosts, their numbers in one piece of memory, so that it can be handed to another thread. */
export interface PackedRuns {
  /** The hosts in the order of their runs; one may come again. */
  readonly hostIds: readonly string[];
  /** For each of them, where its runs end in `heads`. */
  readonly hostEnds: Uint32Array;
  /**
   * Of each run {@link headNumbers}: the number of its series, and its kind; where its instants begin among all numbers, where its
   * values do, and how many it has.
   */
  readonly heads: Uint32Array;
  readonly numbers: Float64Array<ArrayBuffer>;
}

export const headNumbers = 5;

/** Packs runs, whose values are decoded into its memory. Instants that follow themselves are stored once. */
export class RunPacker {
  #hostIds: string[] = [];
  #hostEnds: number[] = [];
  #heads: number[] = [];
  #numbers = new Float64Array(512);
  #length = 0;
  #lastInstants: ArrayLike<number> = [];
  #lastInstantsAt = 0;

  /** The runs that follow are this host's. */
  beginHost(hostId: string): void {
    if (this.#hostIds.at(-1) === hostId) return;
    this.#hostIds.push(hostId);
    this.#hostEnds.push(this.#heads.length);
  }

  /** The memory for the values of the next run; it holds anything. */
  readonly reserve = (length: number): Float64Array => {
    const needed = this.#length + 2 * length;
    if (needed > this.#numbers.length) {
      const grown = new Float64Array(2 * needed);
      grown.set(this.#numbers.subarray(0, this.#length));
      this.#numbers = grown;
    }
    return this.#numbers.subarray(this.#length, this.#length + length);
  };

  /** Adds the run whose values were reserved last, as many as it has instants. */
  add(series: number, kind: number, timestampsMs: ArrayLike<number>): void {
    const { length } = timestampsMs;
    const valuesAt = this.#length;
    this.#length += length;
    if (!areEqual(timestampsMs, this.#lastInstants)) {
      this.#numbers.set(timestampsMs, this.#length);
      this.#lastInstantsAt = this.#length;
      this.#length += length;
    }
    this.#lastInstants = timestampsMs;
    this.#hostEnds[this.#hostEnds.length - 1] = this.#heads.push(
      series,
      kind,
      this.#lastInstantsAt,
      valuesAt,
      length,
    );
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
    this.#lastInstants = [];
    return runs;
  }
}

function areEqual(a: ArrayLike<number>, b: ArrayLike<number>): boolean {
  if (a === b) return true;
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}
