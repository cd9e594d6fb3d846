import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { BrokerConfig } from "@mon/config";
import { noVersions, type Settings, type VersionsState } from "@mon/config/versions";
import { makeDataDirectory, writeDurably } from "@mon/runtime";

/** What a broker keeps of its configuration from one start to the next. */
export interface Saved {
  /** All versions on a standalone broker, and only the current one on a cluster member. */
  readonly state: VersionsState;
  /** On a standalone broker, the values that its own sources had for the cluster's keys when the newest version was created. */
  readonly own?: Settings | undefined;
}

const format = 1;

/** `config.json` in the data directory. Some keys are read at startup before the cluster's log is open, so they must be saved locally. */
export class SavedVersions {
  /** Undefined with a store in memory, which has no directory. */
  readonly #dataDir: string | undefined;
  #saved: Saved;

  /** @throws {Error} with a `path` when the file cannot be read */
  constructor({ dataDir, store }: BrokerConfig) {
    this.#dataDir = store.kind === "memory" ? undefined : dataDir;
    this.#saved = (this.#dataDir !== undefined && read(fileIn(this.#dataDir))) || { state: noVersions };
  }

  get saved(): Saved {
    return this.#saved;
  }

  /** @throws when the file cannot be written; then nothing has changed */
  save(saved: Saved): void {
    if (this.#dataDir !== undefined) {
      makeDataDirectory(this.#dataDir);
      writeDurably(fileIn(this.#dataDir), `${JSON.stringify({ format, ...saved })}\n`);
    }
    this.#saved = saved;
  }
}

function fileIn(dataDir: string): string {
  return join(dataDir, "config.json");
}

function read(path: string): Saved | undefined {
  try {
    const { format: found, state, own } = JSON.parse(readFileSync(path, "utf8"));
    if (found !== format) throw new Error(`it has format ${found}, and this broker reads ${format}`);
    if (typeof state?.versions?.at(-1)?.settings !== "object") throw new Error("it has no version");
    return { state, own };
  } catch (cause) {
    // Whatever is wrong with the directory itself is reported when the store opens.
    if (["ENOENT", "ENOTDIR"].includes(Object(cause).code)) return undefined;
    const reason = `cannot read ${path}: ${Object(cause).message}; restore it, or remove it to drop what monctl config has set`;
    throw Object.assign(new Error(reason, { cause }), { path });
  }
}
