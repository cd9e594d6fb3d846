import { readFile, rename, writeFile } from "node:fs/promises";
import type { RejectionLog } from "@mon/intake";
import type { Logger } from "@mon/runtime";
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
  #timer: NodeJS.Timeout | undefined;
  #saving: Promise<void> | undefined;
  /** The log's total count at the last save. */
  #savedCount = 0;
  #isFailing = false;

  constructor(deps: RejectionFileDeps) {
    this.#deps = deps;
  }

  /** Restores the log. An unreadable file is logged, and replaced after the next rejection. */
  async start(): Promise<void> {
    const { log, path, logger } = this.#deps;
    if (path === undefined) return;
    try {
      // An editor may have added a byte order mark.
      log.restore(fileSchema.parse(JSON.parse((await readFile(path, "utf8")).trimStart())));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ENOENT")
        logger.warn(
          { err: error, file: path },
          "could not read the recent rejections: starting without them",
        );
    }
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
    const { log, path, logger } = this.#deps;
    const count = log.totals().reduce((sum, total) => sum + total.count, 0);
    if (path === undefined || count === this.#savedCount) return;
    const content = { version: 1, summary: log.summary(), entries: log.entries().slice(0, entriesMax) };
    try {
      // The file is not synced, so that a refused sender cannot slow down the writes of others.
      await writeFile(`${path}.next`, `${JSON.stringify(content)}\n`);
      await rename(`${path}.next`, path);
      this.#savedCount = count;
      this.#isFailing = false;
    } catch (error) {
      if (!this.#isFailing) logger.warn({ err: error, file: path }, "could not save the recent rejections");
      this.#isFailing = true;
    }
  }
}
