import { hash, randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { valueAt } from "@mon/config";
import { type KeyChange, shownValueOf } from "@mon/config/versions";
import { type Logger, makeDataDirectory, writeDurably } from "@mon/runtime";
import type { LocalConfig } from "./local-config.ts";

/** An edit of a broker's configuration file. */
export interface FileEdit {
  /** When the broker read the edited file. */
  readonly atMs: number;
  readonly path: string;
  readonly changes: readonly KeyChange[];
}

/** A value in the file. The checksum reveals a change of a redacted or shortened value. */
interface FileValue {
  readonly shown: string;
  readonly checksum: string;
}

interface Stored {
  readonly salt: string;
  readonly values: Readonly<Record<string, FileValue>>;
  /** The oldest first. */
  readonly edits: readonly FileEdit[];
}

const format = 1;
const editsMax = 50;
const valueLengthMax = 500;
/** Sixteen bits detect nearly every change, and are too few to identify a password. */
const checksumDigits = 4;

/** Records the edits of this broker's configuration file, in `config-edits.json`. A failure to read or write that is only logged. */
export class FileEditLog {
  readonly #local: LocalConfig;
  readonly #logger: Logger;
  /** Undefined with a store in memory, which has no directory. */
  readonly #path: string | undefined;
  #stored: Stored | undefined;

  constructor(local: LocalConfig, logger: Logger) {
    this.#local = local;
    this.#logger = logger;
    const { store, dataDir } = local.started.config;
    this.#path = store.kind === "memory" ? undefined : join(dataDir, "config-edits.json");
  }

  get edits(): readonly FileEdit[] {
    return this.#stored?.edits ?? [];
  }

  /**
   * Compares the file in force with the one that was recorded last, which may have been before a restart.
   *
   * @param isVersioned - whether a version records the change of a key, so that it is left out here
   */
  record(atMs: number, isVersioned: (key: string) => boolean): void {
    this.#stored ??= this.#read();
    const path = this.#local.configFile?.path;
    if (path === undefined) return;
    const salt = this.#stored?.salt ?? randomUUID();
    const values = this.#values(salt);
    const known = this.#stored?.values ?? values;
    const changed = [...this.#local.own.settings.keys()].filter(
      (key) => known[key]?.shown !== values[key]?.shown || known[key]?.checksum !== values[key]?.checksum,
    );
    if (this.#stored !== undefined && changed.length === 0) return;
    const changes = changed
      .filter((key) => !isVersioned(key))
      .map((key) => ({ key, before: known[key]?.shown ?? "", after: values[key]?.shown ?? "" }));
    const edits =
      changes.length === 0 ? this.edits : [...this.edits, { atMs, path, changes }].slice(-editsMax);
    this.#stored = { salt, values, edits };
    this.#write();
  }

  #values(salt: string): Stored["values"] {
    const { own } = this.#local;
    const values: Record<string, FileValue> = {};
    for (const [key, { origin }] of own.settings) {
      const known = this.#stored?.values[key];
      if (origin === "file") {
        const shown = shownValueOf(own, key);
        values[key] = {
          shown: shown.length > valueLengthMax ? `${shown.slice(0, valueLengthMax)}…` : shown,
          checksum: hash("sha256", JSON.stringify([salt, key, valueAt(own.config, key)])).slice(
            0,
            checksumDigits,
          ),
        };
      } else if (origin !== "default" && known !== undefined) {
        // A flag or a variable that overrides the file's value is not an edit of the file.
        values[key] = known;
      }
    }
    return values;
  }

  #read(): Stored | undefined {
    if (this.#path === undefined) return undefined;
    try {
      return decode(readFileSync(this.#path, "utf8"));
    } catch (error) {
      if (Object(error).code !== "ENOENT")
        this.#logger.warn(
          { file: this.#path, err: error },
          "could not read the edits of the configuration file",
        );
      return undefined;
    }
  }

  #write(): void {
    if (this.#path === undefined) return;
    try {
      makeDataDirectory(this.#local.started.config.dataDir);
      writeDurably(this.#path, `${JSON.stringify({ format, ...this.#stored })}\n`);
    } catch (error) {
      this.#logger.warn(
        { file: this.#path, err: error },
        "could not save the edits of the configuration file",
      );
    }
  }
}

/** @throws for text that is not the content of such a file */
function decode(text: string): Stored {
  const { format: found, salt, values, edits }: Stored & { format: unknown } = JSON.parse(text);
  if (found !== format) throw new RangeError(`expected format ${format}, got ${JSON.stringify(found)}`);
  const strings = [
    salt,
    ...Object.values(values).flatMap(({ shown, checksum }) => [shown, checksum]),
    ...edits.flatMap(({ path, changes }) => [
      path,
      ...changes.flatMap(({ key, before, after }) => [key, before, after]),
    ]),
  ];
  if (
    strings.some((each) => typeof each !== "string") ||
    edits.some(({ atMs }) => !Number.isSafeInteger(atMs))
  )
    throw new RangeError("a field is missing or has the wrong type");
  return { salt, values, edits };
}
