import type { RejectionLog } from "@mon/intake";
import type { Logger } from "@mon/runtime";
import { JsonFile } from "@mon/runtime";
import { z } from "zod";

/** Dependencies of {@link RejectionFile}. */
interface RejectionFileDeps {
  readonly log: Pick<RejectionLog, "entries" | "summary" | "totals" | "restore">;
  /** Undefined for a broker without a data directory. */
  readonly path: string | undefined;
  readonly logger: Pick<Logger, "warn">;
}

const saveIntervalMs = 5_000;
/** The API lists no more than this many entries. */
const entriesMax = 200;

const entrySchema = z.object({
  cause: z.string(),
  protocol: z.string(),
  address: z.string(),
  hostId: z.string(),
  name: z.string(),
  message: z.string(),
  count: z.int().min(0),
  firstMs: z.number().min(0).max(8.64e15),
  lastMs: z.number(),
});
const fileSchema = z.object({
  version: z.literal(1),
  summary: z.array(entrySchema),
  entries: z.array(entrySchema),
});

/** Keeps the rejection log in a file, so that a restart neither hides recent rejections nor ends their alerts. */
export class RejectionFile {
  readonly #deps: RejectionFileDeps;
  readonly #file: JsonFile;
  #timer: NodeJS.Timeout | undefined;
  #saving: Promise<void> | undefined;
  /** The log's total count at the last save. */
  #savedCount = 0;

  constructor(deps: RejectionFileDeps) {
    this.#deps = deps;
    // The file is not synced, so that a refused sender cannot slow down the writes of others.
    this.#file = new JsonFile({ ...deps, content: "the recent rejections", isSynced: false });
  }

  /** Restores the log. An unreadable file is logged, and replaced after the next rejection. */
  async start(): Promise<void> {
    const { log, path } = this.#deps;
    if (path === undefined) return;
    await this.#file.load((json) => log.restore(fileSchema.parse(json)));
    this.#timer = setInterval(() => {
      this.#saving ??= this.#save().finally(() => {
        this.#saving = undefined;
      });
    }, saveIntervalMs).unref();
  }

  /** Saves the last changes. Idempotent. */
  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await this.#saving;
    await this.#save();
  }

  async #save(): Promise<void> {
    const { log, path } = this.#deps;
    const count = log.totals().reduce((sum, total) => sum + total.count, 0);
    if (path === undefined || count === this.#savedCount) return;
    const content = { version: 1, summary: log.summary(), entries: log.entries().slice(0, entriesMax) };
    if (await this.#file.save(content)) this.#savedCount = count;
  }
}
