import type { OpenedShare } from "@mon/query";

/** Lets the reads of one query use replicas, and records how far their samples lag. */
export class ReplicaReads {
  /** How far a replica may lag. With 0, only primaries are read. */
  readonly lagMsMax: number;
  #lagMs = 0;

  constructor(lagMsMax = 0) {
    this.lagMsMax = lagMsMax;
  }

  /** An upper bound on the lag of the samples that were read so far; 0 if all came from primaries. */
  get lagMs(): number {
    return this.#lagMs;
  }

  /** The warning of a response whose samples lag, or none. */
  get warnings(): string[] {
    const seconds = Math.ceil(this.#lagMs / 1_000);
    return seconds === 0 ? [] : [`the result was read from replicas, and may lag by up to ${seconds} s`];
  }

  /** Records the lag of a read. */
  note(lagMs = 0): void {
    this.#lagMs = Math.max(this.#lagMs, lagMs);
  }

  /** Returns a view whose reads of samples may use replicas. */
  viewOf(view: OpenedShare["view"]): OpenedShare["view"] {
    const { lagMsMax: ageMsMax } = this;
    if (ageMsMax === 0) return view;
    return {
      ...view,
      get missing() {
        return view.missing;
      },
      select: (selector) => this.#noting(view.select({ ...selector, ageMsMax })),
    };
  }

  async *#noting<Result extends { readonly ageMs?: number | undefined }>(
    results: AsyncIterable<Result>,
  ): AsyncGenerator<Result> {
    for await (const result of results) {
      this.note(result.ageMs);
      yield result;
    }
  }
}
