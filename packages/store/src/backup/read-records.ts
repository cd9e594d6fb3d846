import { blockMs } from "../fragment/block.ts";
import { type Loss, lossWithoutCopies } from "../loss/loss.ts";
import { BackupError, invalidAt } from "./backup-error.ts";
import { lossMarker } from "./backup-losses.ts";
import type { Pieces } from "./byte-source.ts";
import { decodeRecords, type ReadRecord } from "./decode-records.ts";
import { type ListedPart, unusedCell } from "./part-list.ts";
import { dayMs } from "./partition-index.ts";
import type { PartitionRecord } from "./record.ts";
import { BackupTally } from "./tally.ts";

/** How to read a backup. */
export interface ReadBackupOptions {
  /**
   * Returns the bytes of a file in the backup's folder, or undefined if it does not exist. An incremental backup has its samples in
   * such files. If one is missing or damaged, the others are read, and the summary names it.
   */
  readonly readPart?: (name: string) => Pieces | undefined | Promise<Pieces | undefined>;
}

/** Reads a backup, and yields the content of its parts in place of their list. @throws {BackupError} */
export async function* readRecords(
  pieces: Pieces,
  { readPart }: ReadBackupOptions,
): AsyncGenerator<ReadRecord> {
  const tally = new BackupTally();
  const unreadable = new Map<string, Loss>();
  let parts: readonly ListedPart[] | undefined;
  const recordsOfParts = async function* (listed: readonly ListedPart[]): AsyncGenerator<PartitionRecord> {
    if (readPart === undefined)
      throw invalidAt(
        0,
        "a whole backup",
        "an incremental one, which needs monctl 0.4.0 or the option readPart",
      );
    parts = [...(parts ?? []), ...listed];
    for (const part of listed) {
      const problem = yield* recordsOfPart(part, await readPart(part.name));
      if (problem === undefined) continue;
      const range = { startMs: part.dayMs, endMs: part.dayMs + dayMs + blockMs - 1 };
      const loss = lossWithoutCopies(`the part ${part.name} of a backup is ${problem}`, range);
      unreadable.set(part.name, loss);
      yield { kind: "damage", partition: lossMarker, reason: loss.reason };
    }
  };

  for await (const stored of decodeRecords(pieces)) {
    if (stored.kind === "end" && parts !== undefined) {
      const losses =
        unreadable.size === 0 ? stored.losses : [...(stored.losses ?? []), ...unreadable.values()];
      tally.add({ kind: "end", losses });
      const bytes = parts.reduce((sum, part) => sum + part.bytes, stored.summary.bytes);
      const summary = {
        ...tally.summary({ ...stored.summary, bytes }),
        parts: { count: parts.length, unreadable: [...unreadable.keys()] },
      };
      return yield { kind: "end", losses, summary };
    }
    for await (const record of stored.kind === "parts" ? recordsOfParts(stored.parts) : [stored]) {
      if (parts !== undefined) tally.add(record);
      yield record;
    }
  }
}

/** Yields the records of the cells that are in use. @returns what is wrong with the part, if anything */
export async function* recordsOfPart(
  part: ListedPart,
  pieces: Pieces | undefined,
): AsyncGenerator<PartitionRecord, string | undefined> {
  if (pieces === undefined) return "missing";
  const cells = part.cells.split(",");
  try {
    for await (const record of decodeRecords(pieces)) {
      if (record.kind === "header" && record.header.documents?.part !== part.name) return "another file";
      if (record.kind === "end" && record.summary.sha256 !== part.sha256) return "another file";
      if ("partition" in record && cells[record.cell ?? 0] !== unusedCell) yield record;
    }
    return undefined;
  } catch (error) {
    if (error instanceof BackupError) return `damaged at byte ${error.offset}`;
    throw error;
  }
}
