import { createHash } from "node:crypto";
import type { Loss } from "../database/damage.ts";
import type { Generation } from "../head/generation.ts";
import { type InstantRange, noInstants } from "../journal/sequence-record.ts";

/** What a writer has committed to a journal. It is kept apart from the journal, and so reveals a lost end. */
export interface JournalMark {
  readonly firstSequence: number;
  readonly lastSequence: number;
  /** The timestamps of the journal's samples, and those of its last commits; see `RecentInstants`. */
  readonly all: Readonly<InstantRange>;
  readonly recent: Readonly<InstantRange>;
  /** When the mark was made, by the writer's clock. */
  readonly wallMs: number;
  /** Whether the writer has committed nothing after it. */
  readonly isFinal: boolean;
}

/** A journal is named after its writer and its generation. */
export function journalName(memberId: string, { ordinal }: Pick<Generation, "ordinal">): string {
  return `${memberId}.${ordinal}`;
}

export function writerOf(name: string): string {
  return name.slice(0, name.lastIndexOf("."));
}

export function markOf(generation: Generation, wallMs: number, isFinal: boolean): JournalMark {
  const { firstSequence, lastSequence, instants: all, recent = noInstants() } = generation;
  return { firstSequence, lastSequence, all, recent, wallMs, isFinal };
}

/** Stands for the mark of a journal whose writer has published none yet. */
export function emptyMark(wallMs: number): JournalMark {
  return {
    firstSequence: 1,
    lastSequence: 0,
    all: noInstants(),
    recent: noInstants(),
    wallMs,
    isFinal: false,
  };
}

/**
 * Describes a loss of a shared store. All processes give the loss of one `subject` the same record.
 *
 * @param cause - what users are told. `coveringReasons` joins the losses of one event by its first words.
 */
export function sharedLoss(
  subject: string,
  { minMs, maxMs }: Readonly<InstantRange>,
  wallMs: number,
  cause: string = minMs > 0 ? "redis has lost recent writes" : "redis has lost stored data",
): Loss {
  const iso = (ms: number): string => new Date(ms).toISOString();
  const from = minMs > 0 ? `from ${iso(minMs)}` : "of any time";
  return {
    of: "journal",
    firstSequence: createHash("sha256").update(subject).digest().readUIntBE(0, 6),
    lastSequence: 0,
    fromWallMs: 0,
    toWallMs: wallMs,
    startMs: minMs,
    endMs: maxMs,
    what: `${cause}; samples ${from} to ${iso(maxMs)} may be missing`,
  };
}
