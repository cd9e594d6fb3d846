/**
 * Allocates typed arrays as views of shared buffers, as Node's `Buffer` pool does: a buffer of its own costs more than computing a short
 * series. A view keeps its whole buffer alive, so copy what is kept after a query has ended.
 */

const bufferBytes = 131_072;
/** V8 keeps smaller arrays on its heap, where they are cheap. */
const pooledBytesMin = 65;
const pooledBytesMax = bufferBytes / 8;
const freeBuffersMax = 256;

/**
 * The buffers of queries that have ended, filled with zeros. Left to the garbage collector, those of a few large queries cause a
 * collection of the whole heap. Such a collection also empties this list, so an idle thread does not keep them.
 */
let freeBuffers: WeakRef<ArrayBuffer[]> | undefined;

export class ArrayPool {
  readonly #keptBytesMax: () => number;
  readonly #kept: ArrayBuffer[] = [];
  #buffer: ArrayBuffer | undefined;
  #usedBytes = bufferBytes;

  /** @param keptBytesMax - limits the buffers that the pool keeps alive for {@link free} */
  constructor(keptBytesMax: () => number) {
    this.#keptBytesMax = keptBytesMax;
  }

  /** Returns an array of zeros. */
  floats(length: number): Float64Array {
    const offset = this.#reserve(length * Float64Array.BYTES_PER_ELEMENT);
    return offset === undefined ? new Float64Array(length) : new Float64Array(this.#buffer!, offset, length);
  }

  /** Returns an array of zeros. */
  bytes(length: number): Uint8Array {
    const offset = this.#reserve(length);
    return offset === undefined ? new Uint8Array(length) : new Uint8Array(this.#buffer!, offset, length);
  }

  /** Lets other pools reuse the memory of all arrays. */
  free(): void {
    if (this.#kept.length === 0) return;
    const free = freeBuffers?.deref() ?? [];
    freeBuffers = new WeakRef(free);
    for (const buffer of this.#kept.splice(0).slice(0, freeBuffersMax - free.length)) {
      new Uint8Array(buffer).fill(0, 0, buffer === this.#buffer ? this.#usedBytes : bufferBytes);
      free.push(buffer);
    }
    this.#usedBytes = bufferBytes;
  }

  /** Returns an offset in the current buffer that is a multiple of eight, or undefined for a size that is not pooled. */
  #reserve(bytes: number): number | undefined {
    if (bytes < pooledBytesMin || bytes > pooledBytesMax) return undefined;
    if (this.#usedBytes + bytes > bufferBytes) {
      this.#buffer = freeBuffers?.deref()?.pop() ?? new ArrayBuffer(bufferBytes);
      this.#usedBytes = 0;
      const { length } = this.#kept;
      if (length < freeBuffersMax && length * bufferBytes < this.#keptBytesMax())
        this.#kept.push(this.#buffer);
    }
    const offset = this.#usedBytes;
    this.#usedBytes += (bytes + 7) & ~7;
    return offset;
  }
}

/** This pool is never freed, so it hands no memory out twice. */
export const sharedPool: ArrayPool = new ArrayPool(() => 0);
