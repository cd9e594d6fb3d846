import { constants } from "node:fs";
import { type FileHandle, mkdir, open, readdir, readFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { syncDirectory } from "@mon/base/node";
import type { Journals, MarkFile } from "@mon/store-engine/internal";
import { DiskJournalFile } from "./disk-journal-file.ts";

const folder = "journal";
const marksName = "HIGHWATER";

/**
 * The numbered files of a journal. A file is reused after its content was flushed, because overwriting allocated blocks costs a
 * third as much as extending a file.
 */
export class JournalFiles implements Journals {
  readonly durability = "fsync";
  readonly marks: MarkFile;
  readonly #marks: FileHandle;
  readonly #path: string;
  readonly #all: DiskJournalFile[];
  readonly #spare: DiskJournalFile[] = [];
  #made: number;

  private constructor(path: string, files: DiskJournalFile[], made: number, marks: FileHandle) {
    this.marks = {
      read: () => readFile(join(dirname(path), marksName)),
      write: async (bytes) => void (await marks.write(bytes, 0, bytes.length, 0)),
      sync: () => marks.sync(),
    };
    this.#marks = marks;
    this.#path = path;
    this.#all = files;
    this.#made = made;
  }

  /** Opens the files of a directory, and makes their folder when there is none. */
  static async open(directory: string): Promise<JournalFiles> {
    const path = join(directory, folder);
    const made = await mkdir(path, { recursive: true });
    if (made !== undefined) await syncDirectory(directory);
    const numbers = (await readdir(path)).filter((name) => /^\d{1,9}$/.test(name)).map(Number);
    const files: DiskJournalFile[] = [];
    try {
      for (const number of numbers) files.push(await DiskJournalFile.open(join(path, String(number))));
      const marks = await open(join(directory, marksName), constants.O_RDWR | constants.O_CREAT);
      return new JournalFiles(path, files, Math.max(-1, ...numbers) + 1, marks);
    } catch (error) {
      for (const file of files) await file.close();
      throw error;
    }
  }

  get all(): readonly DiskJournalFile[] {
    return this.#all;
  }

  /** Returns a spare file or a new one, to be written from its start. */
  async acquire(): Promise<DiskJournalFile> {
    const spare = this.#spare.pop();
    if (spare !== undefined) return spare;
    const file = await DiskJournalFile.open(join(this.#path, String(this.#made++)));
    this.#all.push(file);
    await syncDirectory(this.#path);
    return file;
  }

  release(file: DiskJournalFile): void {
    this.#spare.push(file);
  }

  /** Empties the files that are not in use. */
  async shrink(): Promise<void> {
    const spare = this.#spare.splice(0);
    try {
      for (const file of spare) await file.clear();
    } finally {
      this.#spare.push(...spare);
    }
  }

  async close(): Promise<void> {
    await this.#marks.close();
    for (const file of this.#all.splice(0)) await file.close();
  }
}
