import { type BigIntStats, type FSWatcher, watch } from "node:fs";
import { stat } from "node:fs/promises";

/** Returns a string that changes when a file is replaced or written, within the resolution of its timestamps. */
export function fileVersionOf({ dev, ino, size, mtimeNs, ctimeNs }: BigIntStats): string {
  return [dev, ino, size, mtimeNs, ctimeNs].join(" ");
}

/**
 * Watches a folder that may be missing or replaced. Unlike a watch on a file, it notices a file that is renamed into place, and a
 * symlink that gets a new target, as in a Kubernetes ConfigMap. Not all file systems report changes, so callers must also poll.
 */
export class FolderWatch {
  readonly #folder: string;
  readonly #onEvent: (name: string | null) => void;
  #watcher: FSWatcher | undefined;
  /** Device and inode of the watched folder. */
  #watched = "";
  #isClosed = false;

  constructor(folder: string, onEvent: (name: string | null) => void) {
    this.#folder = folder;
    this.#onEvent = onEvent;
  }

  /** Watches the folder, or the one that has replaced it. Call it before each read. Never rejects. */
  async renew(): Promise<void> {
    const folder = await stat(this.#folder, { bigint: true }).then(
      ({ dev, ino }) => `${dev} ${ino}`,
      () => "",
    );
    if (this.#isClosed || (folder === this.#watched && this.#watcher !== undefined)) return;
    this.#watcher?.close();
    this.#watcher = undefined;
    this.#watched = folder;
    if (folder === "") return;
    try {
      const watcher = watch(this.#folder, { persistent: false }, (_, name) => this.#onEvent(name));
      this.#watcher = watcher;
      watcher.on("error", () => {
        watcher.close();
        if (this.#watcher === watcher) this.#watcher = undefined;
      });
    } catch {
      // The system's limit on watches is reached. Polling still detects changes.
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#watcher?.close();
  }
}
