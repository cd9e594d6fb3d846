import { readFile, rename, writeFile } from "node:fs/promises";
import type { NotificationLog } from "@mon/alerts/internal/routing";
import { type Logger, Recurring } from "@mon/runtime";
import { entriesFrom } from "./sync-messages.ts";

const version = 1;
const saveEveryMs = 1_000;

/** Keeps the notification log in a file, so that a restart repeats no notifications. Without it, the stored states of the alerts are used. */
export class NotificationFile {
  readonly #path: string;
  readonly #log: NotificationLog;
  readonly #logger: Logger;
  readonly #saving = new Recurring(() => this.#save(), saveEveryMs);
  #savedRevision = 0;
  #isFailing = false;

  constructor(path: string, log: NotificationLog, logger: Logger) {
    this.#path = path;
    this.#log = log;
    this.#logger = logger;
  }

  /** Reads the file into the log, and saves changes from then on. It never rejects. */
  async open(nowMs: number): Promise<void> {
    try {
      const saved = JSON.parse(await readFile(this.#path, "utf8"));
      if (saved.version !== version)
        throw new RangeError(`expected version ${version}, got ${saved.version}`);
      this.#log.merge(entriesFrom(saved.entries), nowMs);
      this.#savedRevision = this.#log.revision;
    } catch (error) {
      if (Object(error).code !== "ENOENT")
        this.#logger.warn(
          { file: this.#path, err: error },
          "could not read the notification log: some notifications may be repeated",
        );
    }
    this.#saving.wake();
  }

  async close(): Promise<void> {
    await this.#saving.stop();
    await this.#save();
  }

  async #save(): Promise<void> {
    const { revision } = this.#log;
    if (revision === this.#savedRevision) return;
    const next = `${this.#path}.next`;
    try {
      await writeFile(next, JSON.stringify({ version, entries: this.#log.since(0) }), { flush: true });
      await rename(next, this.#path);
      this.#savedRevision = revision;
      this.#isFailing = false;
    } catch (error) {
      if (!this.#isFailing)
        this.#logger.warn(
          { file: this.#path, err: error },
          "could not save the notification log: a restart may repeat notifications",
        );
      this.#isFailing = true;
    }
  }
}
