/** A measured size is cached for at least this long, or for this long per file if that is more. */
const ageMsMin = 10_000;
const ageMsPerFile = 20;
/** Up to this many files, the caller waits for a new measurement. */
const fewFiles = 100;

/**
 * Caches the size of a directory for callers that ask every second. A large directory has thousands of files, so it is measured
 * less often and in the background, while callers get the previous size.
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
