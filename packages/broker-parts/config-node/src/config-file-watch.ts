import { readFile } from "node:fs/promises";

/**
 * Notices when a file has changed and is complete, however it was replaced: written in place, renamed, or behind a symbolic link that
 * was swapped, as Kubernetes does for a ConfigMap. It compares content, for events and inodes differ in each of these ways.
 */
export class ConfigFileWatch {
  readonly #path: string;
  /** The content that was reported last, or that the broker started with. */
  #known: string;
  /** What the last look saw. */
  #seen: string | undefined;

  constructor(path: string, text: string) {
    this.#path = path;
    this.#known = text;
  }

  /**
   * Reads the file. Content counts when two looks in a row have seen it, and an empty or missing file never does: an editor may be
   * halfway, and half a file can be valid.
   *
   * @returns the content, when it is new
   */
  async look(): Promise<string | undefined> {
    const before = this.#seen;
    // A decoder drops the byte order mark, as the reader of the file does.
    const text = await readFile(this.#path).then(
      (bytes) => new TextDecoder().decode(bytes),
      () => undefined,
    );
    this.#seen = text;
    if (text === undefined || text !== before || text === this.#known || text.trim() === "") return undefined;
    this.#known = text;
    return text;
  }
}
