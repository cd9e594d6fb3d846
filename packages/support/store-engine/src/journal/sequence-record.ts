import { getInteger, maxInstantMs, putInteger, viewOf } from "../database/key.ts";

/** A range of timestamps; empty when `minMs` is after `maxMs`. */
export interface InstantRange {
  minMs: number;
  maxMs: number;
}

/** Returns an empty range. */
export function noInstants(): InstantRange {
  return { minMs: maxInstantMs, maxMs: -maxInstantMs };
}

/** Widens a range so that it holds another. */
export function widen(range: InstantRange, other: Readonly<InstantRange>): void {
  if (other.minMs < range.minMs) range.minMs = other.minMs;
  if (other.maxMs > range.maxMs) range.maxMs = other.maxMs;
}

/** The record that each LevelDB batch stores under its sequence number. */
export interface SequenceRecord {
  /** When the batch was made, by the writer's clock. */
  readonly wallMs: number;
  /** The lowest sequence whose sequence record is still kept. */
  readonly baseline: number;
  /** The time range of this batch's samples. */
  readonly own: Readonly<InstantRange>;
  /** The time range of the samples of this batch and of at least the {@link recentCommits} before it. */
  readonly recent: Readonly<InstantRange>;
}

const recordBytes = 48;

export function encodeSequenceRecord(record: SequenceRecord): Uint8Array {
  const bytes = new Uint8Array(recordBytes);
  const view = viewOf(bytes);
  putInteger(view, 0, record.wallMs);
  putInteger(view, 8, record.baseline);
  putInteger(view, 16, record.recent.minMs);
  putInteger(view, 24, record.recent.maxMs);
  putInteger(view, 32, record.own.minMs);
  putInteger(view, 40, record.own.maxMs);
  return bytes;
}

/** Decodes what {@link encodeSequenceRecord} made. */
export function decodeSequenceRecord(bytes: Uint8Array): SequenceRecord {
  const view = viewOf(bytes);
  return {
    wallMs: getInteger(view, 0),
    baseline: getInteger(view, 8),
    own: { minMs: getInteger(view, 32), maxMs: getInteger(view, 40) },
    recent: { minMs: getInteger(view, 16), maxMs: getInteger(view, 24) },
  };
}

/** How many commits before it a commit's `recent` covers at least. */
export const recentCommits = 512;

/**
 * Tracks the time range of the samples in recent commits. Each commit stores this range, so after a commit is lost, the next
 * one still bounds the samples that are missing.
 */
export class RecentInstants {
  #commits = 0;
  #previous = noInstants();
  #current = noInstants();

  /** Adds a commit, and returns the time range of it and of the recent commits before it. */
  add(instants: Readonly<InstantRange>): InstantRange {
    if (this.#commits++ === recentCommits) {
      this.#commits = 1;
      this.#previous = this.#current;
      this.#current = noInstants();
    }
    widen(this.#current, instants);
    const range = { ...this.#previous };
    widen(range, this.#current);
    return range;
  }
}
