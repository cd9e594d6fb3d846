import { BufferPool, freeBuffer } from "@mon/base";

/** Bytes that are allocated at a time for small buffers. */
const blockBytes = 65_536;
const partBytesMax = blockBytes / 8;
/** Limits for free large buffers: their total size, and the size of one. */
const keptBytesMax = 8 * 1024 * 1024;
const largestKeptBytes = 1024 * 1024;

/**
 * Allocates small buffers as parts of larger blocks, which costs a fraction of an allocation each. A block is freed when none of
 * its parts is in use any more. Large buffers are used again: left to the collector, every 64 MB of them would begin a collection
 * of the whole heap.
 */
export class BatchBuffers {
  #block = new Uint8Array(0);
  #position = 0;
  #lent: ArrayBuffer[] = [];
  readonly #pool = new BufferPool({ keptBytesMax, largestKeptBytes });

  /** Allocates a buffer, with any content. */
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

  /** The memory of the large buffers that were taken since the last call; undefined when there is none. */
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

  /** There are four sizes from one power of two to the next. */
  #lend(length: number): ArrayBuffer {
    const step = 2 ** (29 - Math.clz32(length));
    const memory = this.#pool.take(Math.ceil(length / step) * step);
    this.#lent.push(memory);
    return memory;
  }
}
