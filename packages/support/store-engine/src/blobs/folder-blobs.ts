import { closeSync, fdatasyncSync, openSync, readSync, rmSync, writeSync } from "node:fs";
import { mkdir, open, readdir, rm, stat, statfs } from "node:fs/promises";
import { dirname, join } from "node:path";
import { isMainThread } from "node:worker_threads";
import { syncDirectory } from "@mon/base/node";
import type { BlobAddress, Blobs, NewBlob, ReadableFile, WorkerBlobs } from "./blobs.ts";

/** Keeps each blob in a file. Every thread uses the folder directly. */
export class FolderBlobs implements Blobs, WorkerBlobs {
  readonly bytesMax: number = Number.POSITIVE_INFINITY;
  readonly #folder: string;

  constructor(folder: string) {
    this.#folder = folder;
  }

  get address(): BlobAddress {
    return { folder: this.#folder };
  }

  open(name: string): Promise<ReadableFile | undefined> {
    return openFile(join(this.#folder, name)).catch(unlessMissing);
  }

  create(name: string): NewBlob {
    const path = join(this.#folder, name);
    const descriptor = openSync(path, "wx");
    let isFinished = false;
    return {
      write(bytes) {
        for (let at = 0; at < bytes.length; ) at += writeSync(descriptor, bytes, at, bytes.length - at);
      },
      finish() {
        fdatasyncSync(descriptor);
        isFinished = true;
      },
      [Symbol.dispose]() {
        closeSync(descriptor);
        if (!isFinished) rmSync(path, { force: true });
      },
    };
  }

  sync(): Promise<void> {
    return syncDirectory(this.#folder);
  }

  async list(): Promise<readonly string[]> {
    return (await readdir(this.#folder).catch(unlessMissing)) ?? [];
  }

  async stat(name: string): Promise<{ bytes: number; modifiedMs: number }> {
    const { size, mtimeMs } = await stat(join(this.#folder, name));
    return { bytes: size, modifiedMs: Math.ceil(mtimeMs) };
  }

  jobName(ordinal: number): string {
    return String(ordinal).padStart(8, "0");
  }

  async prepare(): Promise<void> {
    if ((await mkdir(this.#folder, { recursive: true })) !== undefined)
      await syncDirectory(dirname(this.#folder));
  }

  remove(name: string): Promise<void> {
    return rm(join(this.#folder, name), { force: true });
  }

  async freeBytes(): Promise<number> {
    const { bavail, bsize } = await statfs(this.#folder);
    return bavail * bsize;
  }
}

function unlessMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== "ENOENT") throw error;
}

/**
 * Opens a file for reading. A worker thread reads synchronously. It would otherwise use Node's thread pool, which all threads share, and
 * delay the journal's syncs.
 */
async function openFile(path: string): Promise<ReadableFile> {
  if (isMainThread) return await open(path, "r");
  const descriptor = openSync(path, "r");
  return {
    read: async (bytes, offset, length, position) => ({
      bytesRead: readSync(descriptor, bytes, offset, length, position),
    }),
    [Symbol.asyncDispose]: async () => closeSync(descriptor),
  };
}
