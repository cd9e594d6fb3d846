import { readFile, unlink, writeFile } from "node:fs/promises";
import { join } from "node:path";

const fileName = "UNCLOSED";

/** After so many uses in a row that were not closed, all of a directory is verified before it is opened. */
const uncleanEndsMax = 2;

/**
 * A file that exists while a directory is in use, so that the next open knows of a use that was not closed. Damage
 * that LevelDB ends the process over, where opening does not look, would end each process that reads the same: after two
 * such ends opening looks at everything.
 *
 * It is an aid: it survives a process, and perhaps not a power cut; a disk that does not take it is none the worse.
 */
export class RunMark {
  readonly #path: string;
  #uncleanEnds: number;
  #hasEnded = false;

  private constructor(path: string, uncleanEnds: number) {
    this.#path = path;
    this.#uncleanEnds = uncleanEnds;
  }

  /** Marks a directory that is locked. */
  static async begin(directory: string): Promise<RunMark> {
    const path = join(directory, fileName);
    const found = await readFile(path, "utf8").catch(() => undefined);
    const mark = new RunMark(path, found === undefined ? 0 : (Number.parseInt(found, 10) || 0) + 1);
    await mark.#write();
    return mark;
  }

  /** Whether everything has to be verified. */
  get isSuspicious(): boolean {
    return this.#uncleanEnds >= uncleanEndsMax;
  }

  /** All has been verified: starts counting from 0. */
  async clear(): Promise<void> {
    if (this.#hasEnded) return;
    this.#uncleanEnds = 0;
    await this.#write();
  }

  /** Removes the mark, before another process can open the directory. Idempotent. */
  async end(): Promise<void> {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    await unlink(this.#path).catch(() => {});
  }

  async #write(): Promise<void> {
    await writeFile(this.#path, `${this.#uncleanEnds}\n`).catch(() => {});
  }
}
