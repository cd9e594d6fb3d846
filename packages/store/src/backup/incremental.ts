import { hash } from "node:crypto";
import { blockMs } from "../fragment/block.ts";
import type { Partition, PartitionExporter } from "../store.ts";
import type { Pieces } from "./byte-source.ts";
import {
  type BackupSource,
  type CreateBackupOptions,
  chunkRecords,
  headerOf,
  recordsAround,
} from "./create-backup.ts";
import { decodeRecords } from "./decode-records.ts";
import { encodeRecords } from "./encode-records.ts";
import { type ListedPart, unknownCell, unusedCell } from "./part-list.ts";
import { PartitionIndex } from "./partition-index.ts";
import { recordsOfPart } from "./read-records.ts";
import type { BackupRecord } from "./record.ts";
import type { BackupSummary } from "./summary.ts";

export interface IncrementalOptions extends Omit<CreateBackupOptions, "version" | "onProgress"> {
  /** The parts of an earlier backup that are still stored. */
  readonly previous: readonly ListedPart[];
  /** Returns a name that no part has had, and that ends with `.part`. */
  readonly nextName: () => string;
  /** Stores and verifies a part. It must be durable when the promise resolves. */
  readonly writePart: (name: string, pieces: AsyncIterable<Uint8Array>) => Promise<BackupSummary>;
  /** A part ends with the group of hosts that brings it to this size. Default 64 MiB. */
  readonly partBytes?: number;
}

/** The fingerprints of the cells of a group of hosts, by hour since the Unix epoch. */
type Cells = Map<number, string>;

/** The partitions of a group that have to be written, and their cells. */
interface Change {
  readonly partitions: readonly Partition[];
  readonly cells: Cells;
}

/** Writes the cells that differ from an earlier backup as new parts, and yields the file that lists all parts. */
export function createIncrementalBackup(
  store: BackupSource & PartitionExporter,
  options: IncrementalOptions,
): AsyncIterable<Uint8Array> {
  return encodeRecords(recordsAround(store, options, partLists(store, options)), options);
}

/** Verifies one file, and returns the parts that it lists. Of a whole backup it reads only the start. @throws {BackupError} */
export async function readPartList(pieces: Pieces): Promise<ListedPart[] | undefined> {
  let parts: ListedPart[] | undefined;
  for await (const record of decodeRecords(pieces)) {
    if (record.kind === "parts") parts = [...(parts ?? []), ...record.parts];
    else if (record.kind !== "header" && parts === undefined) break;
  }
  return parts;
}

export async function isPartIntact(part: ListedPart, pieces: Pieces): Promise<boolean> {
  const records = recordsOfPart(part, pieces);
  while (true) {
    const next = await records.next();
    if (next.done) return next.value === undefined;
  }
}

async function* partLists(
  store: BackupSource & PartitionExporter,
  options: IncrementalOptions,
): AsyncGenerator<BackupRecord | undefined> {
  const index = new PartitionIndex();
  yield* index.fill(store.partitions());
  const previous = Map.groupBy(options.previous, ({ dayMs }) => dayMs);
  // The next backup replaces the cells that still get samples. They have their own parts, so that it frees their space.
  const isOpen = (hour: number): boolean => (hour + 2) * blockMs > options.createdAtMs;
  for (const dayMs of index.daysMs) {
    const earlier = previous.get(dayMs) ?? [];
    const stored = new Set(earlier.flatMap(({ cells }) => cells.split(",")));
    stored.delete(unknownCell);
    const unchanged = new Set<string>();
    const closed: Change[] = [];
    const open: Change[] = [];
    for (const partitions of index.groupsOf(dayMs)) {
      const cells = [...(await cellsOf(store, partitions))];
      for (const [, fingerprint] of cells) if (stored.has(fingerprint)) unchanged.add(fingerprint);
      const changed = cells.filter(([, fingerprint]) => !stored.has(fingerprint));
      for (const [list, some] of Map.groupBy(changed, ([hour]) => (isOpen(hour) ? open : closed)))
        list.push(changeOf(partitions, new Map(some)));
      yield;
    }
    const parts = earlier.flatMap((part) => withOnly(part, unchanged) ?? []);
    for (const changes of [closed, open])
      while (changes.length > 0) parts.push({ ...(await writePart(store, options, changes)), dayMs });
    yield { kind: "parts", parts };
  }
}

function changeOf(group: readonly Partition[], cells: Cells): Change {
  return { cells, partitions: group.filter((partition) => cells.has(hourOf(partition))) };
}

/** Returns a part whose other cells are unused, or undefined if none is left. */
function withOnly(part: ListedPart, fingerprints: ReadonlySet<string>): ListedPart | undefined {
  const cells = part.cells.split(",").map((cell) => (fingerprints.has(cell) ? cell : unusedCell));
  return cells.some((cell) => cell !== unusedCell) ? { ...part, cells: cells.join() } : undefined;
}

/** Takes changes from the start of the list until the part is full. */
async function writePart(
  store: BackupSource & PartitionExporter,
  options: IncrementalOptions,
  changes: Change[],
): Promise<Omit<ListedPart, "dayMs">> {
  const { partBytes = 64 * 2 ** 20 } = options;
  const name = options.nextName();
  const cells: string[] = [];
  let written = 0;
  const records = async function* (): AsyncGenerator<BackupRecord> {
    yield { kind: "header", header: headerOf(store, { ...options, documents: { part: name } }) };
    do cells.push(...(yield* recordsOfChange(store, changes.shift()!, cells.length)));
    while (changes.length > 0 && written < partBytes);
    yield { kind: "end", losses: undefined };
  };
  const pieces = async function* (): AsyncGenerator<Uint8Array> {
    for await (const piece of encodeRecords(records(), options)) {
      written += piece.length;
      yield piece;
    }
  };
  const { bytes, sha256 } = await options.writePart(name, pieces());
  return { name, bytes, sha256, cells: cells.join(), verifiedAtMs: options.createdAtMs };
}

/** @returns the fingerprints of the cells as they were written */
async function* recordsOfChange(
  store: BackupSource & PartitionExporter,
  { partitions, cells }: Change,
  firstCell: number,
): AsyncGenerator<BackupRecord, string[]> {
  const hours = [...cells.keys()];
  for await (const record of chunkRecords(store, partitions)) {
    const hour = hourOf(record.partition);
    if (record.kind === "damage") cells.set(hour, unknownCell);
    yield { ...record, cell: firstCell + hours.indexOf(hour) };
  }
  // A cell that changed meanwhile matches neither fingerprint, and a delete or a restore could bring the earlier one back.
  const after = await cellsOf(store, partitions);
  return Array.from(cells, ([hour, before]) => (after.get(hour) === before ? before : unknownCell));
}

async function cellsOf(
  store: BackupSource & PartitionExporter,
  partitions: readonly Partition[],
): Promise<Cells> {
  const fingerprints = await store.fingerprints(partitions);
  const cells: Cells = new Map();
  for (const [hour, indexes] of Map.groupBy(partitions.keys(), (i) => hourOf(partitions[i]!))) {
    const text = `${hour} ${indexes.map((i) => `${partitions[i]!.hostId} ${fingerprints[i]}`)}`;
    const isKnown = indexes.every((i) => fingerprints[i] !== undefined);
    cells.set(hour, isKnown ? hash("sha256", text, "base64").slice(0, 12) : unknownCell);
  }
  return cells;
}

function hourOf({ blockStartMs }: Partition): number {
  return Math.floor(blockStartMs / blockMs);
}
