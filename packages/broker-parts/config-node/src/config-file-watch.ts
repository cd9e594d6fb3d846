import { readFile } from "node:fs/promises";

/**
 * Detects that a file has changed and is complete, however it was replaced: written in place, renamed, or behind a swapped
 * symbolic link, as Kubernetes does for a ConfigMap. It compares the content, because file events and inodes differ between these
 * methods.
 */
export class ConfigFileWatch {
  readonly #path: string;
  /** The content that was reported last, or that the broker started with. */
  #known: string;
  /** The content at the last poll. */
  #seen: string | undefined;

  constructor(path: string, text: string) {
    this.#path = path;
    this.#known = text;
  }

  /**
   * Polls the file. New content is reported only after two consecutive polls have seen it, and never for an empty or missing
   * file, because an editor may still be writing, and half a file can be valid.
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
