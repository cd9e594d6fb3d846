/** How long a size is used at least, and for each file that had to be looked at; milliseconds. */
const ageMsMin = 10_000;
const ageMsPerFile = 20;
/** Files that are looked at so quickly that a caller may wait for it. */
const fewFiles = 100;

/**
 * The bytes of a directory, for callers that ask every second. Ten gigabytes are thousands of files: their size is measured less often,
 * once at a time, and callers get the last one meanwhile.
 */
export class DirectorySize {
  readonly #list: () => Promise<readonly { readonly bytes: number }[]>;
  readonly #now: () => number;
  #last: { readonly bytes: number; readonly atMs: number; readonly files: number } | undefined;
  #measuring: Promise<void> | undefined;

  constructor(list: () => Promise<readonly { readonly bytes: number }[]>, now: () => number) {
    this.#list = list;
    this.#now = now;
  }

  /** Never rejects: while the directory cannot be read the last size stays. */
  async bytes(): Promise<number> {
    const last = this.#last;
    const files = last?.files ?? 0;
    if (last === undefined || Math.abs(this.#now() - last.atMs) >= Math.max(ageMsMin, files * ageMsPerFile)) {
      this.#measuring ??= this.#measure();
      if (files <= fewFiles) await this.#measuring;
    }
    return this.#last?.bytes ?? 0;
  }

  async #measure(): Promise<void> {
    // Reads and writes report a directory that has failed.
    const files = await this.#list().catch(() => undefined);
    this.#measuring = undefined;
    if (files === undefined) return;
    const bytes = files.reduce((sum, file) => sum + file.bytes, 0);
    this.#last = { bytes, atMs: this.#now(), files: files.length };
  }
}
