import { getHeapStatistics } from "node:v8";
import { BufferPool } from "@mon/base/internal";

/** The smallest buffer. */
const leastBytes = 64 * 1024;

/** The largest buffer that is kept; larger ones are rare. */
const largestKeptBytes = 4 * 1024 * 1024;

/**
 * A pool of buffers for messages that arrive in chunks. Without it, these buffers would be most of a busy broker's garbage, and
 * would trigger frequent full collections.
 */
export class MessageBuffers {
  readonly #pool: BufferPool;
  /** Buffers in use. */
  readonly #lent = new WeakSet<ArrayBufferLike>();

  /** @param keptBytesMax - free buffers that are kept, in bytes: 16 MiB, and less with a heap below 1 GiB */
  constructor(keptBytesMax: number = Math.min(16 * 1024 * 1024, getHeapStatistics().heap_size_limit / 64)) {
    const allocate = (size: number): ArrayBuffer => Buffer.allocUnsafeSlow(size).buffer;
    this.#pool = new BufferPool({ keptBytesMax, largestKeptBytes, allocate });
  }

  /** Returns an uninitialised buffer of at least `bytes` bytes. Pooled sizes are powers of two. */
  take(bytes: number): Buffer {
    let size = leastBytes;
    while (size < bytes) size *= 2;
    if (size > largestKeptBytes) size = bytes;
    const lent = this.#pool.take(size);
    this.#lent.add(lent);
    return Buffer.from(lent);
  }

  /** Returns a buffer to the pool, given any view of it. Do not use it afterwards. Ignores views of other memory. */
  give({ buffer }: Uint8Array): void {
    // The check prevents a buffer that is returned twice from being lent to two messages.
    if (buffer instanceof ArrayBuffer && this.#lent.delete(buffer)) this.#pool.give(buffer);
  }
}
