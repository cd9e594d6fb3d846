import { type InstantRange, recentCommits } from "../journal/sequence-record.ts";
import { maxInstantMs } from "./key.ts";

/** Describes acknowledged data that is lost. The record is kept until the affected time range is past retention. */
export interface Loss {
  /**
   * Where the loss is: in numbered records of the journal, in numbered batches of LevelDB, or in a damaged LevelDB table. A
   * table's loss has no sequences, and `what` describes it.
   */
  readonly of: "journal" | "level" | "table";
  readonly firstSequence: number;
  readonly lastSequence: number;
  /** The wall-clock time of the last commit before the gap; 0 if unknown. */
  readonly fromWallMs: number;
  /** The wall-clock time of the first commit after the gap. */
  readonly toWallMs: number;
  /** The time range in which samples may be missing. */
  readonly startMs: number;
  readonly endMs: number;
  /** What was lost, as text, when it is known in more detail. */
  readonly what?: string;
  /** Whether the loss is no longer reported. The record stays, or the next open would find its gap again. */
  readonly isEnded?: boolean;
}

/** The commit just before or after a gap. */
export interface Neighbour {
  readonly wallMs: number;
  readonly recent: Readonly<InstantRange>;
}

/** A range of missing sequence numbers, with the commits on both sides. */
export interface Gap {
  readonly firstSequence: number;
  readonly lastSequence: number;
  readonly before: Neighbour | undefined;
  readonly after: Neighbour;
}

/** Derives the time range of a loss from the commits before and after its gap. */
function lossOf(of: "journal" | "level", { firstSequence, lastSequence, before, after }: Gap): Loss {
  const isCovered = lastSequence - firstSequence < recentCommits && after.recent.minMs <= after.recent.maxMs;
  return {
    of,
    firstSequence,
    lastSequence,
    fromWallMs: before?.wallMs ?? 0,
    toWallMs: after.wallMs,
    startMs: isCovered ? after.recent.minMs : -maxInstantMs,
    endMs: isCovered
      ? after.recent.maxMs
      : Math.max(after.wallMs, after.recent.maxMs, before?.recent.maxMs ?? 0),
  };
}

/** Returns the losses for the parts of a gap that are not recorded yet. */
export function unrecordedLosses(of: "journal" | "level", gap: Gap, onRecord: readonly Loss[]): Loss[] {
  const known = [...onRecord].sort((a, b) => a.firstSequence - b.firstSequence);
  const found: Loss[] = [];
  let from = gap.firstSequence;
  for (const { firstSequence, lastSequence } of known) {
    if (lastSequence < from || firstSequence > gap.lastSequence) continue;
    if (firstSequence > from) {
      found.push(lossOf(of, { ...gap, firstSequence: from, lastSequence: firstSequence - 1 }));
    }
    from = lastSequence + 1;
  }
  if (from <= gap.lastSequence) found.push(lossOf(of, { ...gap, firstSequence: from }));
  return found;
}

/** Describes a loss in one sentence, for answers and logs. */
export function describeLoss(loss: Loss): string {
  if (loss.what !== undefined) return loss.what;
  const noun = loss.of === "journal" ? "record" : "batch";
  const nouns = loss.of === "journal" ? "records" : "batches";
  const numbered =
    loss.firstSequence === loss.lastSequence
      ? `${noun} ${loss.firstSequence}`
      : `${nouns} ${loss.firstSequence} to ${loss.lastSequence}`;
  const where = loss.of === "journal" ? " of the journal" : "";
  const since = loss.fromWallMs === 0 ? "" : `after ${iso(loss.fromWallMs)} and `;
  const from = loss.startMs === -maxInstantMs ? "of any time" : `from ${iso(loss.startMs)}`;
  return `${numbered}${where}, written ${since}before ${iso(loss.toWallMs)}, lost; samples ${from} to ${iso(loss.endMs)} may be missing`;
}

/** Whether a loss may affect a time range, both ends included. */
export function touches(loss: Loss, startMs: number, endMs: number): boolean {
  return loss.startMs <= endMs && loss.endMs >= startMs;
}

function iso(ms: number): string {
  return new Date(ms).toISOString();
}
