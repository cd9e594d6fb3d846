import { type FileHandle, open, rename, rm } from "node:fs/promises";
import { dirname } from "node:path";
import { crc32 } from "node:zlib";
import { syncDirectory } from "@mon/base/node";
import type { RaftError } from "@mon/raft";
import type { SnapshotPoint } from "@mon/raft/core";
import type { SnapshotMeta, SnapshotSink } from "@mon/raft/storage";
import { failureOf, stopped } from "./failure.ts";
import { encodeSnapshotHead, encodeSnapshotTail, pieceBytes } from "./snapshot-file.ts";

/** Dependencies of a sink. */
export interface SinkDeps {
  /** The final path of the snapshot. */
  readonly path: string;
  /** The path until the commit, in the same directory. */
  readonly temporaryPath: string;
  /** Called when syncing the directory fails, so that it is unknown whether the renamed snapshot is durable. */
  readonly onUnknown: (error: RaftError) => void;
  /** Called when the sink has ended, with or without a new snapshot. */
  readonly onEnd: () => Promise<void>;
}

/** Writes a snapshot to a temporary file, and renames it when it is synced. */
export class FileSnapshotSink implements SnapshotSink {
  readonly #point: SnapshotPoint;
  readonly #deps: SinkDeps;
  readonly #head: Buffer;
  readonly #file: FileHandle;
  #hasEnded = false;
  #piece: Buffer = Buffer.allocUnsafeSlow(pieceBytes);
  #filled = 0;
  #sizeBytes = 0;
  #checksum = 0;
  #failure: RaftError | undefined;

  private constructor(point: SnapshotPoint, deps: SinkDeps, file: FileHandle) {
    this.#point = point;
    this.#deps = deps;
    this.#file = file;
    this.#head = encodeSnapshotHead(point);
  }

  static async create(point: SnapshotPoint, deps: SinkDeps): Promise<FileSnapshotSink> {
    const sink = new FileSnapshotSink(point, deps, await open(deps.temporaryPath, "wx"));
    await sink.#guard(async (file) => {
      await file.writeFile(sink.#head);
    });
    return sink;
  }

  async write(chunk: Uint8Array): Promise<void> {
    await this.#guard(async (file) => {
      this.#checksum = crc32(chunk, this.#checksum);
      this.#sizeBytes += chunk.length;
      for (let at = 0; at < chunk.length; ) {
        const part = chunk.subarray(at, at + pieceBytes - this.#filled);
        this.#piece.set(part, this.#filled);
        this.#filled += part.length;
        at += part.length;
        if (this.#filled === pieceBytes) await this.#flush(file);
      }
    });
  }

  async #flush(file: FileHandle): Promise<void> {
    await file.writeFile(this.#piece.subarray(0, this.#filled));
    this.#filled = 0;
  }

  async commit(): Promise<SnapshotMeta> {
    const { path, temporaryPath, onUnknown, onEnd } = this.#deps;
    await this.#guard(async (file) => {
      await this.#flush(file);
      await file.writeFile(encodeSnapshotTail(this.#head, this.#sizeBytes, this.#checksum));
      await file.sync();
      await rename(temporaryPath, path);
      this.#hasEnded = true;
      await file.close();
    });
    try {
      await syncDirectory(dirname(path));
    } catch (cause) {
      const failure = failureOf(cause, path);
      onUnknown(failure);
      throw failure;
    } finally {
      await onEnd();
    }
    return { ...this.#point, sizeBytes: this.#sizeBytes, crc32: this.#checksum };
  }

  async abort(): Promise<void> {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    // Errors do not matter here: the next open deletes a remaining file.
    await this.#file.close().catch(() => {});
    await rm(this.#deps.temporaryPath, { force: true }).catch(() => {});
    await this.#deps.onEnd();
  }

  /** Runs a file operation, and aborts the sink on the first failure, because a failed sync cannot be retried safely. */
  async #guard(work: (file: FileHandle) => Promise<void>): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure;
    if (this.#hasEnded) throw stopped();
    try {
      await work(this.#file);
    } catch (cause) {
      this.#failure = failureOf(cause, this.#deps.temporaryPath);
      await this.abort();
      throw this.#failure;
    }
  }
}
