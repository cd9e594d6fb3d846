import { readFile } from "node:fs/promises";
import { replaceFile } from "@mon/base/node";
import type { Logger } from "./logger.ts";

interface JsonFileOptions {
  /** Without a path, nothing is read or written. */
  readonly path: string | undefined;
  /** Names the content in the log: `the notification log`. */
  readonly content: string;
  /** Whether a write must survive a power cut. Default: true. */
  readonly isSynced?: boolean;
  readonly logger: Pick<Logger, "warn">;
}

/** A file with state that a broker can learn again. Failures are logged, and never thrown. */
export class JsonFile {
  readonly #options: JsonFileOptions;
  #isFailing = false;

  constructor(options: JsonFileOptions) {
    this.#options = options;
  }

  /** Passes the parsed content to `use`, which may throw if it is invalid. A missing file is skipped. */
  async load(use: (json: unknown) => void): Promise<void> {
    const { path: file, content, logger } = this.#options;
    try {
      // An editor may have added a byte order mark.
      if (file !== undefined) use(JSON.parse((await readFile(file, "utf8")).trimStart()));
    } catch (err) {
      if (Object(err).code !== "ENOENT")
        logger.warn({ file, err }, `could not read ${content}: ignoring the file`);
    }
  }

  /** Replaces the file, and returns whether that succeeded. Calls must not overlap. Of consecutive failures, the first is logged. */
  async save(json: object): Promise<boolean> {
    const { path: file, content, isSynced, logger } = this.#options;
    try {
      if (file !== undefined) await replaceFile(file, `${JSON.stringify(json)}\n`, { isSynced });
      this.#isFailing = false;
    } catch (err) {
      if (!this.#isFailing) logger.warn({ file, err }, `could not save ${content}`);
      this.#isFailing = true;
    }
    return !this.#isFailing;
  }
}
