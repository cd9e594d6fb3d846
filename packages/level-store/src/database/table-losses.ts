import { constants } from "node:fs";
import { copyFile, link, mkdir, readdir, readFile, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import { replaceFile } from "@mon/base/node";
import type { Loss } from "@mon/store-engine/internal";
import { jsonOfPayload, jsonPayload, maxInstantMs, sealed, unseal } from "@mon/store-engine/internal";
import { tableLoss } from "./table-examination.ts";

/** The content of a `.loss` file. */
interface Note {
  readonly losses: readonly Loss[];
  /** Whether the catalogue has been rebuilt from the remaining samples since the loss. */
  readonly isSettled: boolean;
}

const extension = ".loss";

/**
 * Records the losses from damaged LevelDB tables. The folder `damaged` has a note for each, next to a copy of the damaged
 * table. A note is durable before its table is replaced, so a crash between the two steps cannot hide the loss. It is kept
 * until the lost data is past retention.
 */
export class TableLosses {
  readonly #directory: string;
  readonly #notes: Map<string, Note>;

  private constructor(directory: string, notes: Map<string, Note>) {
    this.#directory = directory;
    this.#notes = notes;
  }

  /** Reads the notes in a store's directory. A damaged note counts as a loss of any time before it was written. */
  static async open(storeDirectory: string): Promise<TableLosses> {
    const directory = join(storeDirectory, "damaged");
    const names = await readdir(directory).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== "ENOENT") throw error;
      return [];
    });
    const notes = new Map<string, Note>();
    for (const name of names.filter((name) => name.endsWith(extension)).sort()) {
      const path = join(directory, name);
      const payload = unseal(keyOf(name), await readFile(path));
      notes.set(
        name.slice(0, -extension.length),
        payload === undefined ? unreadable(name, (await stat(path)).mtimeMs) : jsonOfPayload<Note>(payload),
      );
    }
    return new TableLosses(directory, notes);
  }

  /** What was lost, in order of the tables' names. */
  get all(): readonly Loss[] {
    return [...this.#notes.values()].flatMap(({ losses }) => losses);
  }

  /** Whether any loss is newer than the last rebuild of the catalogue. */
  get areNew(): boolean {
    return [...this.#notes.values()].some(({ isSettled }) => !isSettled);
  }

  /** Records a table's losses, and preserves its file. @param name - the file's name in the store's directory */
  async add(name: string, losses: readonly Loss[]): Promise<void> {
    await mkdir(this.#directory, { recursive: true });
    await keepCopy(join(this.#directory, "..", name), join(this.#directory, name));
    await this.#write(name, { losses, isSettled: false });
  }

  /** Marks all losses as known to the catalogue, which has been completed from the remaining samples. */
  async markCompleted(): Promise<void> {
    for (const [name, note] of this.#notes) {
      if (!note.isSettled) await this.#write(name, { ...note, isSettled: true });
    }
  }

  /** Removes one of {@link all} from its note. */
  async remove(loss: Loss): Promise<void> {
    for (const [name, note] of this.#notes) {
      if (note.losses.includes(loss))
        await this.#write(name, { ...note, losses: note.losses.filter((other) => other !== loss) });
    }
  }

  async #write(name: string, note: Note): Promise<void> {
    const noteName = name + extension;
    await replaceFile(join(this.#directory, noteName), sealed(keyOf(noteName), jsonPayload(note)), {
      mode: 0o666,
    });
    this.#notes.set(name, note);
  }

  /** Deletes the notes and copies whose losses end before `beforeMs`, unless the catalogue has yet to be rebuilt for them. */
  async trim(beforeMs: number): Promise<void> {
    for (const [name, { losses, isSettled }] of this.#notes) {
      if (!isSettled || losses.some(({ endMs }) => endMs >= beforeMs)) continue;
      this.#notes.delete(name);
      await rm(join(this.#directory, name), { force: true });
      await rm(join(this.#directory, name + extension), { force: true });
    }
  }
}

function keyOf(name: string): Uint8Array {
  return new TextEncoder().encode(name);
}

function unreadable(name: string, writtenMs: number): Note {
  const what = `damaged/${name} does not pass its checksum; samples of any time may be missing`;
  return { losses: [tableLoss(what, -maxInstantMs, Math.ceil(writtenMs))], isSettled: false };
}

/** Creates a hard link, or a copy if the file system does not support links. */
async function keepCopy(from: string, to: string): Promise<void> {
  try {
    await link(from, to);
  } catch (error) {
    // An earlier finding in the same table has already preserved it.
    if (error instanceof Error && "code" in error && (error.code === "EEXIST" || error.code === "ENOENT"))
      return;
    await copyFile(from, to, constants.COPYFILE_FICLONE);
  }
}
