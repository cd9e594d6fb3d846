/** A number of reports and of the samples in them. */
export interface Count {
  readonly reports: number;
  readonly samples: number;
}

/** Counters of either the reports or the samples passed to `report`: `sent = acked + rejected + dropped + buffered`. */
export interface Tally {
  /** Passed to `report`. */
  readonly sent: number;
  /** Acknowledged by a broker. */
  readonly acked: number;
  /** Rejected permanently by a broker. A report counts here when none of its samples was stored. */
  readonly rejected: number;
  /**
   * Dropped by the client because the buffer was full, the report was too large, or the client stopped. A report that was in
   * flight at the stop may still have been stored.
   */
  readonly dropped: number;
  /** In the client's buffer: waiting, in flight, or waiting for a retry. */
  readonly buffered: number;
}

/** The counters in samples and in reports. Each of the two adds up at any time. */
export interface LedgerSnapshot {
  readonly reports: Tally;
  readonly samples: Tally;
}

type MutableTally = { -readonly [K in keyof Tally]: Tally[K] };

function emptyTally(): MutableTally {
  return { sent: 0, acked: 0, rejected: 0, dropped: 0, buffered: 0 };
}

/** Counts each report when it arrives and when it leaves. `buffered` has its own counter, and is not derived from the others. */
export class Ledger {
  readonly #reports: MutableTally = emptyTally();
  readonly #samples: MutableTally = emptyTally();

  /** A report was buffered. */
  accept(samples: number): void {
    this.#reports.sent += 1;
    this.#reports.buffered += 1;
    this.#samples.sent += samples;
    this.#samples.buffered += samples;
  }

  /** Reports were dropped without entering the buffer. */
  countDropped(samples: number, reports = 1): void {
    this.#reports.sent += reports;
    this.#reports.dropped += reports;
    this.#samples.sent += samples;
    this.#samples.dropped += samples;
  }

  /** Buffered reports were dropped. */
  drop(count: Count): void {
    this.#move("dropped", count);
  }

  /** Buffered reports were stored or rejected. A report may be acked while some of its samples are rejected. */
  settle(acked: Count, rejected: Count): void {
    this.#move("acked", acked);
    this.#move("rejected", rejected);
  }

  /** A snapshot of the counters. */
  snapshot(): LedgerSnapshot {
    return { reports: { ...this.#reports }, samples: { ...this.#samples } };
  }

  #move(to: "acked" | "rejected" | "dropped", count: Count): void {
    this.#reports[to] += count.reports;
    this.#reports.buffered -= count.reports;
    this.#samples[to] += count.samples;
    this.#samples.buffered -= count.samples;
  }
}
