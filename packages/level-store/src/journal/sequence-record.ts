import { getInteger, maxInstantMs, putInteger, viewOf } from "../database/key.ts";

/** A range of instants; empty when `minMs` is after `maxMs`. */
export interface InstantRange {
  minMs: number;
  maxMs: number;
}

/** The range that holds nothing. */
export function noInstants(): InstantRange {
  return { minMs: maxInstantMs, maxMs: -maxInstantMs };
}

/** Widens a range so that it holds another. */
export function widen(range: InstantRange, other: Readonly<InstantRange>): void {
  if (other.minMs < range.minMs) range.minMs = other.minMs;
  if (other.maxMs > range.maxMs) range.maxMs = other.maxMs;
}

/** What the record of a batch's sequence number holds. */
export interface SequenceRecord {
  /** When the batch was made, by the writer's clock. */
  readonly wallMs: number;
  /** The least sequence whose record is kept. */
  readonly baseline: number;
  /** Instants of this batch. */
  readonly own: Readonly<InstantRange>;
  /** Instants of this batch and of at least the {@link recentCommits} before it. */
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
 * The instants written by the last commits. Each commit repeats them, so that when one is lost the next still has the range
 * of time that it may have held.
 */
export class RecentInstants {
  #commits = 0;
  #previous = noInstants();
  #current = noInstants();

  /** Adds a commit and gives the range of it and of those before. */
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
