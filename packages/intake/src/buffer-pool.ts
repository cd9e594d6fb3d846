/** Bytes that are allocated at a time. */
const blockBytes = 65_536;
const partBytesMax = blockBytes / 8;

/** Whether a buffer of a pool is no part of a block. */
export function isOwnBuffer({ length }: Uint8Array): boolean {
  return length > partBytesMax;
}

/**
 * Allocates small buffers as parts of larger blocks, which costs a fraction of an allocation each. A block is freed when none of
 * its parts is in use any more.
 */
export class BufferPool {
  #block = new Uint8Array(0);
  #position = 0;

  /** Allocates a buffer, with any content. */
  take(length: number): Uint8Array {
    if (length > partBytesMax) return new Uint8Array(length);
    if (this.#position + length > this.#block.length) {
      this.#block = new Uint8Array(blockBytes);
      this.#position = 0;
    }
    const start = this.#position;
    this.#position += length;
    return this.#block.subarray(start, this.#position);
  }
}
