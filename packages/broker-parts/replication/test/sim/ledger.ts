import type { Fragment, TimeRange } from "@mon/store";

/** A report that was sent. */
export interface Sent {
  readonly fragment: Fragment;
  readonly value: number;
  /** When the write was acknowledged, or undefined if it has not been. */
  ackedAtMs: number | undefined;
  /** The latest time at which the report may be written. It is later than any delete while the writer is still retrying. */
  writtenUntilMs: number;
  /** When the write that was acknowledged began. */
  ackedWriteFromMs: number;
}

/** A delete of the samples of one host in a range. */
export interface Deleted {
  readonly hostId: string;
  readonly range: TimeRange;
  readonly epoch: number;
  readonly agreedAtMs: number;
  /** When the delete was acknowledged, or undefined if it has not been. */
  doneAtMs: number | undefined;
}

/** What writers know: what they sent, and what was acknowledged. */
export class Ledger {
  readonly deletes: Deleted[] = [];
  readonly #byHost = new Map<string, Map<number, Sent>>();

  add(fragment: Fragment, value: number): Sent {
    const sent: Sent = { fragment, value, ackedAtMs: undefined, writtenUntilMs: 0, ackedWriteFromMs: 0 };
    const host = this.#byHost.get(fragment.hostId) ?? new Map<number, Sent>();
    this.#byHost.set(fragment.hostId, host);
    host.set(fragment.timestampMs, sent);
    return sent;
  }

  of(hostId: string): ReadonlyMap<number, Sent> {
    return this.#byHost.get(hostId) ?? new Map();
  }

  *all(): Generator<Sent> {
    for (const host of this.#byHost.values()) yield* host.values();
  }

  /** The reports that must be there. */
  *acked(): Generator<Sent> {
    for (const sent of this.all()) if (this.isKept(sent)) yield sent;
  }

  /** Whether a report must be there: it was acknowledged, by a write that began after all deletes of it were done. */
  isKept(sent: Sent): boolean {
    if (sent.ackedAtMs === undefined) return false;
    return this.#deletesOf(sent).every(
      ({ doneAtMs }) => doneAtMs !== undefined && doneAtMs < sent.ackedWriteFromMs,
    );
  }

  /** Whether a read that begins at a time must not have a report: all its writes had ended before a delete that was done by then. */
  isGone(sent: Sent, atMs: number): boolean {
    return this.#deletesOf(sent).some(
      ({ agreedAtMs, doneAtMs }) =>
        sent.writtenUntilMs < agreedAtMs && doneAtMs !== undefined && doneAtMs < atMs,
    );
  }

  #deletesOf({ fragment: { hostId, timestampMs } }: Sent): Deleted[] {
    return this.deletes.filter(
      (one) => one.hostId === hostId && timestampMs >= one.range.startMs && timestampMs <= one.range.endMs,
    );
  }
}
