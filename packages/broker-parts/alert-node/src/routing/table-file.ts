import type { NotificationLog, PostedTable } from "@mon/alerts/internal";
import { JsonFile, type Logger, Recurring } from "@mon/runtime";
import { plainPostedAlert, postedAlertsFrom } from "../posted/posted-messages.ts";
import { entriesFrom } from "./sync-messages.ts";

/** A table that brokers exchange, as its file sees it. */
interface SavedTable {
  readonly revision: () => number;
  readonly entries: () => readonly object[];
  readonly restore: (entries: readonly object[], nowMs: number) => void;
  /** A table with more entries than this is saved less often than each second. Default: no limit. */
  readonly entriesPerSecondMax?: number;
}

const version = 1;
const saveEveryMs = 1_000;

/** Keeps the notification log, so that a restart repeats no notifications. Without it, the stored states of the alerts are used. */
export function createNotificationFile(path: string, log: NotificationLog, logger: Logger): TableFile {
  return new TableFile(new JsonFile({ path, content: "the notification log", logger }), {
    revision: () => log.revision,
    entries: () => log.since(0),
    restore: (entries, nowMs) => log.merge(entriesFrom(entries), nowMs),
  });
}

/** Keeps the posted alerts, so that they still end after a restart. */
export function createPostedFile(path: string, table: PostedTable, logger: Logger): TableFile {
  return new TableFile(new JsonFile({ path, content: "the posted alerts", logger }), {
    revision: () => table.revision,
    entries: () => table.since(0).map(plainPostedAlert),
    restore: (entries, nowMs) => table.merge(postedAlertsFrom(entries), nowMs),
    // Renewals change a large table all the time.
    entriesPerSecondMax: 1_000,
  });
}

/** Saves a table shortly after each change. */
export class TableFile {
  readonly #file: JsonFile;
  readonly #table: SavedTable;
  readonly #saving = new Recurring(async () => {
    if (this.#savesToSkip-- <= 0) await this.#save();
  }, saveEveryMs);
  #savedRevision = 0;
  #savesToSkip = 0;

  constructor(file: JsonFile, table: SavedTable) {
    this.#file = file;
    this.#table = table;
  }

  /** Reads the file into the table, and saves changes from then on. It never rejects. */
  async open(nowMs: number): Promise<void> {
    await this.#file.load((json) => {
      const saved = Object(json);
      if (saved.version !== version)
        throw new RangeError(`expected version ${version}, got ${saved.version}`);
      this.#table.restore(saved.entries, nowMs);
      this.#savedRevision = this.#table.revision();
    });
    this.#saving.wake();
  }

  async close(): Promise<void> {
    await this.#saving.stop();
    await this.#save();
  }

  async #save(): Promise<void> {
    const revision = this.#table.revision();
    if (revision === this.#savedRevision) return;
    const entries = this.#table.entries();
    this.#savesToSkip = Math.floor(
      entries.length / (this.#table.entriesPerSecondMax ?? Number.POSITIVE_INFINITY),
    );
    if (await this.#file.save({ version, entries })) this.#savedRevision = revision;
  }
}
