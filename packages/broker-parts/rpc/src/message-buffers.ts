import { getHeapStatistics } from "node:v8";

/** The smallest buffer. */
const leastBytes = 64 * 1024;

/** The largest buffer that is kept; larger ones are rare. */
const largestKeptBytes = 4 * 1024 * 1024;

/**
 * A pool of buffers for messages that arrive in pieces. Without it, they would be most of the garbage of a busy broker, and each
 * collection also visits everything else.
 */
export class MessageBuffers {
  readonly #keptBytesMax: number;
  #keptBytes = 0;
  /** By size, a power of two. */
  readonly #kept = new Map<number, ArrayBuffer[]>();
  /** Buffers in use. */
  readonly #lent = new WeakSet<ArrayBufferLike>();

  /** @param keptBytesMax - free buffers that are kept, in bytes: 16 MiB, and less with a heap below 1 GiB */
  constructor(keptBytesMax: number = Math.min(16 * 1024 * 1024, getHeapStatistics().heap_size_limit / 64)) {
    this.#keptBytesMax = keptBytesMax;
  }

  /** A buffer of at least so many bytes, with any content. */
  take(bytes: number): Buffer {
    let size = leastBytes;
    while (size < bytes) size *= 2;
    if (size > largestKeptBytes) size = bytes;
    const memory = this.#kept.get(size)?.pop();
    if (memory !== undefined) this.#keptBytes -= size;
    const lent = memory ?? Buffer.allocUnsafeSlow(size).buffer;
    this.#lent.add(lent);
    return Buffer.from(lent);
  }

  /** Returns a buffer to the pool, given any view of it. Do not use it afterwards. Ignores views of other memory. */
  give({ buffer }: Uint8Array): void {
    // Returned twice, it would be given to two messages.
    if (!this.#lent.delete(buffer)) return;
    const size = buffer.byteLength;
    if (size > largestKeptBytes || this.#keptBytes + size > this.#keptBytesMax) return;
    const kept = this.#kept.get(size);
    // The pool has array buffers only.
    if (kept === undefined) this.#kept.set(size, [buffer as ArrayBuffer]);
    else kept.push(buffer as ArrayBuffer);
    this.#keptBytes += size;
  }
}
