import { type Gap, type Loss, type Neighbour, unrecordedLosses } from "../database/damage.ts";
import { viewOf } from "../database/key.ts";
import type { Mark } from "./high-water.ts";
import type { JournalPosition } from "./journal.ts";
import { type FileHead, fileHeadBytes, fileHeadOf, seedOf } from "./journal-file.ts";
import { aligned, alignment, type RecordHead, recordHeadAt, recordHeadBytes } from "./journal-record.ts";
import type { JournalFile, Journals } from "./journals.ts";
import { type InstantRange, noInstants, RecentInstants } from "./sequence-record.ts";

/** A record that was found in a file. */
export interface FoundRecord {
  readonly start: number;
  readonly head: RecordHead;
}

/** A file with records that are not flushed yet. */
export interface FoundFile {
  readonly file: JournalFile;
  readonly head: FileHead;
  readonly bytes: Uint8Array;
  /** The unflushed records, in order of sequence. */
  readonly records: readonly FoundRecord[];
  /** Where the next record would go. */
  readonly end: number;
}

/** What the files of a journal hold. */
export interface JournalScan {
  /** The files in order of sequence. The last may have no records. */
  readonly files: readonly FoundFile[];
  /** Gaps that are not yet on record. */
  readonly found: readonly Loss[];
  readonly position: JournalPosition;
  /** The wall-clock time of the last unflushed record that has samples; 0 if there is none. */
  readonly lastWriteMs: number;
  /** The greatest ordinal of a file. */
  readonly lastOrdinal: number;
}

/** What was known before the scan. */
export interface JournalKnowledge {
  /** Records up to this sequence are flushed. */
  readonly flushed: number;
  readonly onRecord: readonly Loss[];
  readonly highWater: Mark | undefined;
  /** After a journal failure, the last sequence that was acknowledged. Later records in the files are ignored. */
  readonly acknowledged: number | undefined;
}

interface ReadFile {
  readonly file: JournalFile;
  readonly head: FileHead;
  readonly bytes: Uint8Array;
}

/**
 * Reads the journal's files and checks that no record is missing (R12). A record with a bad checksum is a torn, unacknowledged
 * write if no record follows it, and otherwise damage. Files that have no unflushed records are released for reuse.
 *
 * @throws {StoreError} STORE_VERSION_UNKNOWN
 */
export async function scanJournal(files: Journals, known: JournalKnowledge): Promise<JournalScan> {
  const read: ReadFile[] = [];
  for (const file of files.all) {
    const bytes = await file.read();
    const head = fileHeadOf(bytes, file.path);
    if (head === undefined) files.release(file);
    else read.push({ file, head, bytes });
  }
  read.sort((a, b) => a.head.ordinal - b.head.ordinal);
  const acknowledged = known.acknowledged ?? Number.POSITIVE_INFINITY;
  const scan = new Scan(known.flushed);
  const found: FoundFile[] = [];
  for (const [index, { file, head, bytes }] of read.entries()) {
    const limit = Math.min(read[index + 1]?.head.firstSequence ?? Number.POSITIVE_INFINITY, acknowledged + 1);
    const { records, end } = recordsOf(bytes, head, limit);
    const unflushed = records.filter((record) => record.head.sequence > known.flushed);
    for (const record of unflushed) scan.see(record.head);
    const isLast = index === read.length - 1;
    if (
      unflushed.length > 0 ||
      (isLast && head.firstSequence > known.flushed && head.firstSequence < limit)
    ) {
      found.push({ file, head, bytes, records: unflushed, end });
    } else {
      files.release(file);
    }
  }
  const { highWater } = known;
  if (highWater !== undefined) scan.reach(highWater.sequence, highWater.wallMs, highWater.recent);
  for (const { lastSequence } of known.onRecord) scan.skip(lastSequence);
  return {
    files: found,
    found: scan.gaps.flatMap((gap) => unrecordedLosses("journal", gap, known.onRecord)),
    position: { lastSequence: scan.lastSequence, recent: scan.recent },
    lastWriteMs: scan.lastWriteMs,
    lastOrdinal: read.at(-1)?.head.ordinal ?? 0,
  };
}

/** Tracks the sequence numbers of the records, and collects the gaps. */
class Scan {
  readonly gaps: Gap[] = [];
  readonly recent = new RecentInstants();
  lastSequence: number;
  lastWriteMs = 0;
  #last: Neighbour | undefined;

  constructor(flushed: number) {
    this.lastSequence = flushed;
  }

  see(head: RecordHead): void {
    if (head.sequence <= this.lastSequence) return;
    this.#gapBefore(head.sequence, head);
    this.recent.add(head.own);
    this.lastSequence = head.sequence;
    this.#last = head;
    if (head.own.minMs <= head.own.maxMs) this.lastWriteMs = Math.max(this.lastWriteMs, head.wallMs);
  }

  /** Records that a sequence number was written; records up to it that were not seen are a gap. */
  reach(sequence: number, wallMs: number, recent: Readonly<InstantRange> = noInstants()): void {
    if (sequence <= this.lastSequence) return;
    this.#gapBefore(sequence + 1, { wallMs, recent });
    this.lastSequence = sequence;
  }

  /** Advances past a known loss, so that its sequence numbers are not reused. */
  skip(sequence: number): void {
    this.lastSequence = Math.max(this.lastSequence, sequence);
  }

  #gapBefore(sequence: number, after: Neighbour): void {
    if (sequence === this.lastSequence + 1) return;
    this.gaps.push({
      firstSequence: this.lastSequence + 1,
      lastSequence: sequence - 1,
      before: this.#last,
      after,
    });
  }
}

/** The records of a file whose checksums hold and whose sequence is below a limit. */
function recordsOf(
  bytes: Uint8Array,
  fileHead: FileHead,
  limit: number,
): { records: FoundRecord[]; end: number } {
  const records: FoundRecord[] = [];
  const view = viewOf(bytes);
  const seed = seedOf(fileHead);
  let end = fileHeadBytes;
  // After an invalid record, the search continues at each aligned offset.
  for (let start = end; start + recordHeadBytes <= bytes.length; ) {
    const head = recordHeadAt(bytes, view, start, seed);
    if (head === undefined || head.sequence >= limit) {
      start += alignment;
      continue;
    }
    records.push({ start, head });
    end = aligned(start + recordHeadBytes + head.length);
    start = end;
  }
  return { records, end };
}
