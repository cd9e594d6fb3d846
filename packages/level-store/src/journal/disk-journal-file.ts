import { channel } from "node:diagnostics_channel";
import { close, constants, fdatasync, ftruncate, open as openDescriptor, write } from "node:fs";
import { readFile } from "node:fs/promises";
import { promisify } from "node:util";
import type { JournalFile } from "@mon/store-engine/internal";

/** Publishes how long each record took to write and sync: `{ durationMs }`. */
const syncs = channel("mon:level-store:sync");

/**
 * With O_DSYNC, a write returns once its data is durable. A separate sync could start only after the event loop has handled the end of
 * the write, which takes milliseconds on a busy broker. Other systems need that sync: on macOS, O_DSYNC leaves data in the disk's cache.
 */
const writesAreSynced = process.platform === "linux";
const openFlags = constants.O_RDWR | constants.O_CREAT | (writesAreSynced ? constants.O_DSYNC : 0);

/** A file of the journal, open for writing. */
export class DiskJournalFile implements JournalFile {
  readonly canContinue = true;
  readonly path: string;
  readonly #fd: number;

  private constructor(path: string, fd: number) {
    this.path = path;
    this.#fd = fd;
  }

  /** Opens a file, and creates it when there is none; the caller then syncs its directory. */
  static async open(path: string): Promise<DiskJournalFile> {
    const openFile = promisify(openDescriptor);
    return new DiskJournalFile(path, await openFile(path, openFlags));
  }

  read(): Promise<Uint8Array> {
    return readFile(this.path);
  }

  commit(bytes: Uint8Array, position: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const startMs = performance.now();
      const synced = (error: Error | null): void => {
        if (error !== null) {
          reject(error);
          return;
        }
        syncs.publish({ durationMs: performance.now() - startMs });
        resolve();
      };
      const go = (from: number): void => {
        write(this.#fd, bytes, from, bytes.length - from, position + from, (error, count) => {
          if (error !== null) reject(error);
          else if (from + count < bytes.length) go(from + count);
          else if (writesAreSynced) synced(null);
          else fdatasync(this.#fd, synced);
        });
      };
      go(0);
    });
  }

  async sync(): Promise<void> {
    await promisify(fdatasync)(this.#fd);
  }

  /** Gives the space of the file back to the file system. */
  async clear(): Promise<void> {
    await promisify(ftruncate)(this.#fd, 0);
  }

  async close(): Promise<void> {
    await promisify(close)(this.#fd);
  }
}
