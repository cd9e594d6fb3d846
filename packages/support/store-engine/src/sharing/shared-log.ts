import type { StoreError } from "@mon/store";
import type { Operation } from "../database/database.ts";
import { hostOfKey, space } from "../database/key.ts";
import { jsonOfPayload, unseal } from "../database/record.ts";
import type { DeleteRecord } from "../deletes/delete-record.ts";
import type { DeleteHistory } from "./delete-history.ts";
import type { Replaced } from "./shared-records.ts";
import type { LogBreak, LogCursor, SharedStorage } from "./shared-storage.ts";

/** For each journal, the position up to which a process had read or written it. */
export type JournalPositions = Readonly<Record<string, number>>;

/** What the other processes learn of a batch. */
export interface Change {
  readonly author: string;
  /** Whether it was made under the lock. */
  readonly isBatch: boolean;
  /** Whether it adds, hides or loses samples. A flush or a merge only moves them. */
  readonly affectsReads: boolean;
  /** The keys in Latin-1, with their payloads, or with null where they were deleted. The records of hosts are not among them. */
  readonly records: readonly (readonly [key: string, payload: unknown])[];
  /** The hosts whose records have changed in a way that the journals do not show. */
  readonly hostIds: readonly string[];
  /** The records of those hosts account for the journals up to here. */
  readonly covered: JournalPositions;
}

export interface SharedLogDeps {
  readonly storage: SharedStorage;
  readonly memberId: string;
  readonly history: DeleteHistory;
  /** Returns the names of the listed segments. */
  readonly listed: () => readonly string[];
  /** Ends the use of the store, and returns the error to throw. */
  readonly fail: (cause: LogBreak | "refused") => StoreError;
}

/**
 * A shared store keeps neither. The log shows lost batches, and a host's record of last values names its series too, in a fraction of
 * the memory.
 */
const omittedSpaces: readonly number[] = [space.sequence, space.catalogue];

/** Writes the records of a shared store, and reads the changes of the other processes in order. */
export class SharedLog {
  /** The number of the last batch. */
  batch = 0;
  /** See {@link Change.covered}. */
  covered: JournalPositions = {};
  /** The `z` records that have been written since the store was opened and still exist, by key. */
  readonly replaced: Map<string, Replaced> = new Map();
  readonly #deps: SharedLogDeps;
  #applied: LogCursor;
  /** The newest entry of this process. */
  #written: LogCursor;

  /** @param cursor - the last entry before the records were read */
  constructor(deps: SharedLogDeps, cursor: LogCursor) {
    this.#deps = deps;
    this.#applied = this.#written = cursor;
  }

  /** The newest entry that this process knows. */
  get newest(): LogCursor {
    return this.#written.index > this.#applied.index ? this.#written : this.#applied;
  }

  /** Writes a batch. The caller must hold the lock. */
  async write(operations: readonly Operation[]): Promise<void> {
    const kept = operations.filter(({ key }) => !omittedSpaces.includes(key[0]!));
    if (kept.length > 0) await this.#append(kept, ++this.batch);
  }

  /** Adds a record that no other process changes meanwhile, without the lock. */
  add(operation: Operation): Promise<void> {
    return this.#append([operation], undefined);
  }

  async #append(operations: readonly Operation[], batch: number | undefined): Promise<void> {
    const { storage, memberId, fail } = this.#deps;
    const hostIds = operations
      .filter((one) => one.key[0] === space.latest && !(one.type === "put" && one.isImplied))
      .map(({ key }) => hostOfKey(key));
    const change: Change = {
      author: memberId,
      isBatch: batch !== undefined,
      affectsReads: affectsReads(operations),
      records: operations.filter(({ key }) => key[0] !== space.latest).map(recordOf),
      hostIds,
      covered: hostIds.length > 0 ? this.covered : {},
    };
    const after = this.newest;
    this.#noteReplaced(change);
    const entry = await storage.append({ memberId, after, batch, operations, text: JSON.stringify(change) });
    if (typeof entry === "string") throw fail(entry);
    this.#noteHistory(change);
    if (entry.index > this.#written.index) this.#written = entry;
  }

  #noteReplaced({ records }: Change): void {
    for (const [key, payload] of records) {
      if (key.charCodeAt(0) !== space.replaced) continue;
      if (payload === null) this.replaced.delete(key);
      else this.replaced.set(key, payload as Replaced);
    }
  }

  #noteHistory({ records }: Change): void {
    const { history, listed } = this.#deps;
    for (const [key, payload] of records) {
      if (payload === null) continue;
      if (key.charCodeAt(0) === space.replaced) history.noteReplaced(payload as Replaced);
      if (key.charCodeAt(0) === space.deletes) history.noteRecord(payload as DeleteRecord, listed);
    }
  }

  /** Passes on the changes that others have made before the call. One whose `apply` fails is passed again by the next call. */
  async read(apply: (change: Change) => Promise<void>): Promise<void> {
    const { storage, memberId, fail } = this.#deps;
    const written = this.#written;
    for (let hasMore = true; hasMore; ) {
      const page = await storage.entriesAfter(this.#applied);
      if (typeof page === "string") throw fail(page);
      for (const { index, id, text } of page.entries) {
        if (index === this.#written.index && id !== this.#written.id) throw fail("lost");
        const change: Change = JSON.parse(text);
        if (change.author !== memberId) {
          await apply(change);
          this.#noteReplaced(change);
          this.#noteHistory(change);
        }
        this.#applied = { index, id };
      }
      ({ hasMore } = page);
    }
    if (this.#applied.index < written.index) throw fail("lost");
  }
}

function affectsReads(operations: readonly Operation[]): boolean {
  const ofSegments = operations.filter(({ key }) => key[0] === space.segment);
  const moved = ofSegments.filter((one) => one.type === "put" && one.isImplied).length;
  const puts = ofSegments.filter(({ type }) => type === "put").length;
  if (ofSegments.length > 0 && (moved === 0 || moved < puts)) return true;
  return operations.some(({ key }) => key[0] === space.journalDamage || key[0] === space.removal);
}

function recordOf(operation: Operation): Change["records"][number] {
  const { key } = operation;
  const payload = operation.type === "put" ? jsonOfPayload(unseal(key, operation.value)!) : null;
  return [Buffer.from(key).toString("latin1"), payload];
}
