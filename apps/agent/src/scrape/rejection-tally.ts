import type { ReportOutcome } from "@mon/client/internal";

/** Why the agent or a broker has rejected samples of a scrape. */
export interface ScrapeRejection {
  readonly message: string;
  /** Whether none of the exporter's samples were stored. */
  readonly isTotal: boolean;
}

/** Adds up the outcomes of the reports of one scrape. */
export class RejectionTally {
  #stored = 0;
  #reason: string | undefined;

  add({ stored, reason }: ReportOutcome): void {
    this.#stored += stored;
    this.#reason ??= reason;
  }

  /** @param ownSamples - the number of samples that the agent adds to a scrape, such as `up` */
  rejection(ownSamples: number): ScrapeRejection | undefined {
    if (this.#reason === undefined) return undefined;
    const isTotal = this.#stored <= ownSamples;
    return {
      isTotal,
      message: `the broker rejects ${isTotal ? "its" : "some of its"} samples: ${this.#reason}`,
    };
  }
}
