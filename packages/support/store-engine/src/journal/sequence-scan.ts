import type { BatchPosition } from "../database/batch-log.ts";
import { type Gap, type Loss, type Neighbour, unrecordedLosses } from "../database/damage.ts";
import type { Database } from "../database/database.ts";
import { endOfSpace, numberOfKey, singleKey, space } from "../database/key.ts";
import { unseal } from "../database/record.ts";
import type { Mark } from "./high-water.ts";
import { decodeSequenceRecord, noInstants, RecentInstants } from "./sequence-record.ts";

/** The result of reading the sequence records of a directory. */
export interface SequenceScan {
  readonly position: BatchPosition;
  /** Gaps that are not yet on record. */
  readonly found: readonly Loss[];
}

/** What was known before the scan. */
export interface SequenceKnowledge {
  /** The baseline from the position record; 1 if there is none. */
  readonly baseline: number;
  readonly onRecord: readonly Loss[];
  readonly highWater: Mark | undefined;
  readonly nowMs: number;
}

/** A batch as seen by the scan. */
interface Seen extends Neighbour {
  readonly sequence: number;
}

/** After unreadable records, the numbering skips this many sequences, so that none is used twice. */
const unreadableStride = 1 << 20;

/** Checks that the batches of a directory are all there (R12). Reads every sequence record. */
export async function scanSequences(
  database: Database,
  { baseline: knownBaseline, onRecord, highWater, nowMs }: SequenceKnowledge,
): Promise<SequenceScan> {
  const recent = new RecentInstants();
  const gaps: Gap[] = [];
  let baseline = knownBaseline;
  let last: Seen | undefined;
  let unreadable = false;
  const range = { gte: singleKey(space.sequence), lt: endOfSpace(space.sequence) };
  const onDamage = (): void => {
    unreadable = true;
  };
  for await (const entries of database.scan(range, { onDamage })) {
    for (const [key, value] of entries) {
      const sequence = numberOfKey(key);
      const payload = unseal(key, value);
      if (sequence === undefined || payload === undefined) {
        // A damaged record leaves a gap, like a missing one.
        unreadable = true;
        continue;
      }
      const record = decodeSequenceRecord(payload);
      const expected = (last?.sequence ?? 0) + 1;
      if (sequence > expected) {
        gaps.push({ firstSequence: expected, lastSequence: sequence - 1, before: last, after: record });
      }
      recent.add(record.own);
      baseline = Math.max(baseline, record.baseline);
      last = { sequence, wallMs: record.wallMs, recent: record.recent };
    }
  }
  let lastSequence = Math.max(last?.sequence ?? 0, baseline - 1);
  for (const { lastSequence: lostSequence } of onRecord) lastSequence = Math.max(lastSequence, lostSequence);
  const gapTo = (end: number, after: Neighbour): void => {
    gaps.push({ firstSequence: lastSequence + 1, lastSequence: end, before: last, after });
    lastSequence = end;
  };
  if (unreadable && gaps.length === 0) {
    // The unreadable record may be the newest, in which case no later batch reveals the gap.
    gapTo(lastSequence + unreadableStride, { wallMs: nowMs, recent: noInstants() });
  }
  if (highWater !== undefined && highWater.sequence > lastSequence) gapTo(highWater.sequence, highWater);
  const found = gaps
    .map((gap) => ({ ...gap, firstSequence: Math.max(gap.firstSequence, baseline) }))
    .flatMap((gap) => unrecordedLosses("level", gap, onRecord));
  return { position: { lastSequence, baseline, recent }, found };
}
