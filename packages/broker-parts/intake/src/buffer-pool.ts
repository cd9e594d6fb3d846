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
export class BufferPool {
  #block = new Uint8Array(0);
  #position = 0;
  #lent: ArrayBuffer[] = [];
  /** By size. */
  readonly #kept = new Map<number, ArrayBuffer[]>();
  #keptBytes = 0;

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
      const size = memory.byteLength;
      if (size > largestKeptBytes) {
        memory.transfer(0);
        continue;
      }
      // Sizes that are no longer asked for must not keep others out.
      if (this.#keptBytes + size > keptBytesMax) {
        this.#kept.clear();
        this.#keptBytes = 0;
      }
      const others = this.#kept.get(size) ?? [];
      others.push(memory);
      this.#kept.set(size, others);
      this.#keptBytes += size;
    }
  }

  /** There are four sizes from one power of two to the next. */
  #lend(length: number): ArrayBuffer {
    const step = 2 ** (29 - Math.clz32(length));
    const size = Math.ceil(length / step) * step;
    const kept = this.#kept.get(size)?.pop();
    if (kept !== undefined) this.#keptBytes -= size;
    const memory = kept ?? new ArrayBuffer(size);
    this.#lent.push(memory);
    return memory;
  }
}
