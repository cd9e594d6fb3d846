import { randomBytes } from "node:crypto";
import type { BackupRemovals, RecordedDelete, RecordedRetention } from "@mon/backup-storage";
import type { Logger } from "@mon/runtime";
import type { Deletion } from "@mon/store";
import type { RecordStorage } from "../grace/record-storage.ts";

export interface RemovalLogDeps {
  /** Returns where the records of the store in use are kept, or undefined if it has no such place now. */
  readonly storage: () => Required<RecordStorage> | undefined;
  /** Returns how long every series is kept at least, in milliseconds. */
  readonly shortestRetentionMs: () => number;
  readonly retention?: () => RecordedRetention;
  readonly now: () => number;
  readonly logger: Pick<Logger, "warn">;
}

/** The present retention, and what has expired under earlier ones. */
interface ExpiryRecord {
  readonly retentionMs: number;
  readonly earlierCutoffMs: number;
}

/** The record with the time from which the log has all deletes. Without it, the log is not in use. */
const sinceField = "since";
const expiryField = "expiry";
const deletePrefix = "delete:";
/** Beyond these limits the oldest deletes are dropped. */
const deletesMax = { count: 1_000, characters: 1_048_576 } as const;

/**
 * Remembers which samples a store has deleted or let expire, so that a restore can tell the two apart (ADR 94). The log begins with the
 * store's first backup. Each delete is a record of its own, because several brokers may share the log.
 */
export class RemovalLog {
  readonly #deps: RemovalLogDeps;
  /** The retention that is saved, or is being saved. */
  #retentionMs: number | undefined;
  /** Whether the log lacks a delete and does not show it. */
  #hasHiddenGap = false;

  constructor(deps: RemovalLogDeps) {
    this.#deps = deps;
  }

  /** Runs a delete. It is recorded before, in case of a crash, and after, because a backup that began meanwhile may have its samples. */
  async record(deletion: Deletion, apply: () => Promise<void>): Promise<void> {
    if (deletion.selectors.length === 0) return await apply();
    const field = deletePrefix + randomBytes(8).toString("hex");
    await this.#saveDelete(field, deletion);
    await apply().finally(() => this.#saveDelete(field, deletion));
  }

  /** Saves a change of the retention, because a longer one does not bring back what has expired. Never rejects. */
  async followRetention(): Promise<void> {
    const retentionMs = this.#deps.shortestRetentionMs();
    if (this.#retentionMs === retentionMs) return;
    try {
      const storage = this.#deps.storage();
      if (storage === undefined) return;
      this.#retentionMs = retentionMs;
      const records = await storage.read();
      if (records.has(sinceField)) await saveExpiry(storage, this.#expiryAfter(records), records);
    } catch {
      // The next call tries again.
      this.#retentionMs = undefined;
    }
  }

  /** Returns the document `removals` for a backup that begins now. @throws if the storage cannot be read */
  async document(): Promise<string | undefined> {
    const storage = this.#deps.storage();
    if (storage === undefined) return undefined;
    const records = await storage.read();
    const nowMs = Math.floor(this.#deps.now());
    const savedSinceMs = this.#hasHiddenGap ? undefined : parsed<number>(records.get(sinceField));
    const expiry = this.#expiryAfter(records);
    try {
      await saveExpiry(storage, expiry, records);
      if (savedSinceMs === undefined) {
        await storage.write(sinceField, `${nowMs}`);
        this.#hasHiddenGap = false;
      }
    } catch (error) {
      this.#deps.logger.warn({ err: error }, "could not update the log of deletes");
    }
    const deletes = deletesIn(records).map(({ recorded }) => recorded);
    const isReadable = deletes.every((recorded) => recorded !== undefined);
    return JSON.stringify({
      format: 1,
      expiredBeforeMs: Math.max(expiry.earlierCutoffMs, nowMs - expiry.retentionMs),
      retention: this.#deps.retention?.(),
      deletesSinceMs: isReadable ? (savedSinceMs ?? nowMs) : nowMs,
      deletes: isReadable ? deletes : [],
    } satisfies BackupRemovals);
  }

  /** Never rejects, because deletes must work when the disk or Redis is full. The log then begins again with the next backup. */
  async #saveDelete(field: string, deletion: Deletion): Promise<void> {
    const storage = this.#deps.storage();
    if (storage === undefined) return;
    try {
      const records = new Map(await storage.read());
      if (!records.has(sinceField)) return;
      const recorded: RecordedDelete = { ...deletion, atMs: Math.ceil(this.#deps.now()) };
      records.set(field, JSON.stringify(recorded));
      await storage.write(field, records.get(field)!);
      await this.#dropOldest(storage, records);
    } catch (error) {
      this.#deps.logger.warn({ err: error }, "could not record a delete for later backups");
      await storage.remove(sinceField).catch(() => {
        this.#hasHiddenGap = true;
      });
    }
  }

  async #dropOldest(storage: Required<RecordStorage>, records: ReadonlyMap<string, string>): Promise<void> {
    const deletes = deletesIn(records);
    let characters = deletes.reduce((sum, { text }) => sum + text.length, 0);
    let sinceMs = Number(records.get(sinceField));
    for (const [i, { field, text, recorded }] of deletes.entries()) {
      const fits = deletes.length - i <= deletesMax.count && characters <= deletesMax.characters;
      if (fits && recorded !== undefined) return;
      sinceMs = Math.max(sinceMs, (recorded?.atMs ?? Math.ceil(this.#deps.now())) + 1);
      await storage.write(sinceField, `${sinceMs}`);
      await storage.remove(field);
      characters -= text.length;
    }
  }

  #expiryAfter(records: ReadonlyMap<string, string>): ExpiryRecord {
    const retentionMs = this.#deps.shortestRetentionMs();
    const saved = parsed<ExpiryRecord>(records.get(expiryField)) ?? { retentionMs, earlierCutoffMs: 0 };
    if (saved.retentionMs === retentionMs) return saved;
    const cutoffMs = Math.ceil(this.#deps.now() - saved.retentionMs);
    return { retentionMs, earlierCutoffMs: Math.max(saved.earlierCutoffMs, cutoffMs) };
  }
}

async function saveExpiry(
  storage: RecordStorage,
  expiry: ExpiryRecord,
  records: ReadonlyMap<string, string>,
): Promise<void> {
  const text = JSON.stringify(expiry);
  if (text !== records.get(expiryField)) await storage.write(expiryField, text);
}

/** Lists the deletes, oldest first. Those that cannot be parsed come before all others. */
function deletesIn(
  records: ReadonlyMap<string, string>,
): { field: string; text: string; recorded: RecordedDelete | undefined }[] {
  return [...records]
    .filter(([field]) => field.startsWith(deletePrefix))
    .map(([field, text]) => ({ field, text, recorded: parsed<RecordedDelete>(text) }))
    .sort((a, b) => (a.recorded?.atMs ?? 0) - (b.recorded?.atMs ?? 0));
}

function parsed<T>(text: string | undefined): T | undefined {
  try {
    return JSON.parse(text ?? "") ?? undefined;
  } catch {
    return undefined;
  }
}
