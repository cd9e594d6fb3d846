import { readFile, unlink, writeFile } from "node:fs/promises";
import { join } from "node:path";

const fileName = "UNCLOSED";

/** After this many consecutive unclean shutdowns, the whole directory is verified before it is opened. */
const uncleanEndsMax = 2;

/**
 * A marker file that exists while a directory is open, so that the next open can detect an unclean shutdown. Damage in a part
 * that opening does not verify can make LevelDB abort every process that reads it. To break this crash loop, opening verifies
 * everything after two unclean shutdowns.
 *
 * The marker is best effort: it is not synced, and write errors are ignored.
 */
export class RunMark {
  readonly #path: string;
  #uncleanEnds: number;
  #hasEnded = false;

  private constructor(path: string, uncleanEnds: number) {
    this.#path = path;
    this.#uncleanEnds = uncleanEnds;
  }

  /** Creates the marker. The caller holds the directory's lock. */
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

  /** Resets the count after a complete verification. */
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
