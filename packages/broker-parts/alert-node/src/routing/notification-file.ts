import type { NotificationLog } from "@mon/alerts/internal/routing";
import { type Logger, Recurring } from "@mon/runtime";
import { JsonFile } from "@mon/runtime/internal";
import { entriesFrom } from "./sync-messages.ts";

const version = 1;
const saveEveryMs = 1_000;

/** Keeps the notification log in a file, so that a restart repeats no notifications. Without it, the stored states of the alerts are used. */
export class NotificationFile {
  readonly #file: JsonFile;
  readonly #log: NotificationLog;
  readonly #saving = new Recurring(() => this.#save(), saveEveryMs);
  #savedRevision = 0;

  constructor(path: string, log: NotificationLog, logger: Logger) {
    this.#file = new JsonFile({ path, content: "the notification log", logger });
    this.#log = log;
  }

  /** Reads the file into the log, and saves changes from then on. It never rejects. */
  async open(nowMs: number): Promise<void> {
    await this.#file.load((json) => {
      const saved = Object(json);
      if (saved.version !== version)
        throw new RangeError(`expected version ${version}, got ${saved.version}`);
      this.#log.merge(entriesFrom(saved.entries), nowMs);
      this.#savedRevision = this.#log.revision;
    });
    this.#saving.wake();
  }

  async close(): Promise<void> {
    await this.#saving.stop();
    await this.#save();
  }

  async #save(): Promise<void> {
    const { revision } = this.#log;
    if (revision === this.#savedRevision) return;
    if (await this.#file.save({ version, entries: this.#log.since(0) })) this.#savedRevision = revision;
  }
}
