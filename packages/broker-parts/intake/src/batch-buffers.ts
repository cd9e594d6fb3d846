import { BufferPool, freeBuffer } from "@mon/base/internal";

/** Size of the blocks from which small buffers are allocated. */
const blockBytes = 65_536;
const partBytesMax = blockBytes / 8;
/** Limits for free large buffers: their total size, and the size of one. */
const keptBytesMax = 8 * 1024 * 1024;
const largestKeptBytes = 1024 * 1024;

/**
 * Allocates small buffers as slices of larger blocks, which is much cheaper than allocating each one. A block is freed when none
 * of its slices is in use. Large buffers are reused: if they were left to the garbage collector, every 64 MB of them would
 * trigger a full collection.
 */
export class BatchBuffers {
  #block = new Uint8Array(0);
  #position = 0;
  #lent: ArrayBuffer[] = [];
  readonly #pool = new BufferPool({ keptBytesMax, largestKeptBytes });

  /** Allocates a buffer without clearing it. */
  take(length: number): Uint8Array {
    if (length > partBytesMax) return new Uint8Array(this.#lend(length), 0, length);
    if (this.#position + length > this.#block.length) {
      this.#block = new Uint8Array(blockBytes);
      this.#position = 0;
    }
    const start = this.#position;
    this.#position += length;
    return this.#block.subarray(start, this.#position);
  }

  /** Returns the large buffers that were allocated since the last call, or undefined if there are none. */
  takeLent(): readonly ArrayBuffer[] | undefined {
    const lent = this.#lent;
    if (lent.length === 0) return undefined;
    this.#lent = [];
    return lent;
  }

  /** Returns the buffers of {@link takeLent} to the pool. Call it once, and do not use them afterwards. */
  give(lent: readonly ArrayBuffer[]): void {
    for (const memory of lent) {
      if (memory.byteLength > largestKeptBytes) freeBuffer(memory);
      else this.#pool.give(memory);
    }
  }

  /** Takes a large buffer from the pool. Its size is rounded up to one of four size classes per power of two. */
  #lend(length: number): ArrayBuffer {
    const step = 2 ** (29 - Math.clz32(length));
    const memory = this.#pool.take(Math.ceil(length / step) * step);
    this.#lent.push(memory);
    return memory;
  }
}
