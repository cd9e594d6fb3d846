import { blockMs, type Fragment, type TimeRange } from "@mon/store";
import { lastTimestampOf } from "@mon/store/internal";

/** The maximum number of hours that are tracked. Above it, all hours count as written. */
const hoursMax = 16_384;

/** Tracks when samples of each hour were last written. Only a later backup is sure to have all of them. */
export class WriteTimes {
  readonly #byHour = new Map<number, number>();
  #ofAllMs: number;

  /** @param recoveredMs - the time of the last write that is in the journal already */
  constructor(recoveredMs: number) {
    this.#ofAllMs = recoveredMs;
  }

  note(samples: Iterable<Pick<Fragment, "timestampMs" | "columns">>, nowMs: number): void {
    let noted = Number.NaN;
    const noteAt = (timestampMs: number): void => {
      const hour = Math.floor(timestampMs / blockMs);
      if (hour === noted) return;
      noted = hour;
      this.#byHour.set(hour, Math.max(nowMs, this.#byHour.get(hour) ?? 0));
    };
    for (const sample of samples) {
      noteAt(sample.timestampMs);
      // A block overlaps at most two hours.
      noteAt(lastTimestampOf(sample));
    }
    if (this.#byHour.size <= hoursMax) return;
    this.#ofAllMs = Math.max(this.#ofAllMs, nowMs);
    this.#byHour.clear();
  }

  /** Returns the time of the last write of a sample in a range. O(hours in the range). */
  lastIn({ startMs, endMs }: TimeRange): number {
    let lastMs = this.#ofAllMs;
    for (let hour = Math.floor(startMs / blockMs); hour * blockMs <= endMs; hour++)
      lastMs = Math.max(lastMs, this.#byHour.get(hour) ?? 0);
    return lastMs;
  }
}
