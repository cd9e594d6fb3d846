/** The limits of a {@link BufferPool}. */
export interface BufferPoolOptions {
  /** The total size of the free buffers that the pool keeps, in bytes. */
  readonly keptBytesMax: number;
  /** The size of the largest buffer that the pool keeps, in bytes. */
  readonly largestKeptBytes: number;
  /** Allocates a buffer when none of that size is free. Default: `new ArrayBuffer(size)`. */
  readonly allocate?: (size: number) => ArrayBuffer;
}

/**
 * Keeps free buffers for reuse, by their exact size, so callers round their requests up to a few size classes. Without a pool,
 * large buffers are most of the garbage of a busy process, and each 64 MB of them starts a collection of the whole heap.
 */
export class BufferPool {
  readonly #keptBytesMax: number;
  readonly #largestKeptBytes: number;
  readonly #allocate: (size: number) => ArrayBuffer;
  /** The free buffers, by size. */
  readonly #kept = new Map<number, ArrayBuffer[]>();
  #keptBytes = 0;

  constructor({
    keptBytesMax,
    largestKeptBytes,
    allocate = (size) => new ArrayBuffer(size),
  }: BufferPoolOptions) {
    this.#keptBytesMax = keptBytesMax;
    this.#largestKeptBytes = Math.min(largestKeptBytes, keptBytesMax);
    this.#allocate = allocate;
  }

  /** Returns a buffer of exactly `size` bytes, with any content. */
  take(size: number): ArrayBuffer {
    const buffer = this.#kept.get(size)?.pop();
    if (buffer === undefined) return this.#allocate(size);
    this.#keptBytes -= size;
    return buffer;
  }

  /**
   * Returns a buffer to the pool. Give it once, and do not use it afterwards. A full pool evicts buffers of other sizes, so that
   * sizes that are no longer requested do not occupy it.
   *
   * @returns whether the pool kept the buffer
   */
  give(buffer: ArrayBuffer): boolean {
    const size = buffer.byteLength;
    if (size > this.#largestKeptBytes || !this.#makeRoom(size)) return false;
    const sameSize = this.#kept.get(size);
    if (sameSize === undefined) this.#kept.set(size, [buffer]);
    else sameSize.push(buffer);
    this.#keptBytes += size;
    return true;
  }

  /** Evicts buffers of other sizes until one of `size` fits. @returns whether it fits */
  #makeRoom(size: number): boolean {
    const bytesMax = this.#keptBytesMax - size;
    if (this.#keptBytes <= bytesMax) return true;
    for (const [otherSize, buffers] of this.#kept) {
      if (otherSize === size) continue;
      while (this.#keptBytes > bytesMax && buffers.pop() !== undefined) this.#keptBytes -= otherSize;
    }
    return this.#keptBytes <= bytesMax;
  }
}
