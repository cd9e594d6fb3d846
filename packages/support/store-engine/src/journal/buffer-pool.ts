/** A buffer in which journal records are built. It then serves as the in-memory copy of the file, shared with worker threads. */
export interface RecordBuffer {
  readonly bytes: Uint8Array<SharedArrayBuffer>;
  readonly view: DataView<SharedArrayBuffer>;
}

/** The size of a buffer; a longer record gets a larger one. */
export const bufferBytes: number = 2 * 1024 * 1024;

function createBuffer(size: number): RecordBuffer {
  const memory = new SharedArrayBuffer(size);
  return { bytes: new Uint8Array(memory), view: new DataView(memory) };
}

/**
 * A pool of record buffers. Fresh memory costs more than all other work on a report, because the kernel zeroes each page. The
 * pool keeps at most `spareMax` buffers, or the size of the last returned batch if that is larger.
 */
export class BufferPool {
  readonly #spare: RecordBuffer[] = [];
  readonly #spareMax: number;

  constructor(spareMax: number) {
    this.#spareMax = spareMax;
  }

  /** Returns a buffer of at least `size` bytes with arbitrary content. */
  take(size: number): RecordBuffer {
    if (size > bufferBytes) return createBuffer(Math.ceil(size / 4_096) * 4_096);
    return this.#spare.pop() ?? createBuffer(bufferBytes);
  }

  /** Returns buffers that nothing refers to any more. */
  give(buffers: readonly RecordBuffer[]): void {
    for (const buffer of buffers) if (buffer.bytes.length === bufferBytes) this.#spare.push(buffer);
    this.#spare.splice(Math.max(this.#spareMax, buffers.length));
  }
}
