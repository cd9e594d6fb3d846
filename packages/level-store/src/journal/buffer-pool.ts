/** Memory that journal records are built in. They stay there, as they are in the file; worker threads share it. */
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
 * Buffers for reuse: fresh memory costs more than all other work on a report, because the system clears each page first.
 * Keeps at most `spareMax`, or as many as came back last; the garbage collector frees the rest.
 */
export class BufferPool {
  readonly #spare: RecordBuffer[] = [];
  readonly #spareMax: number;

  constructor(spareMax: number) {
    this.#spareMax = spareMax;
  }

  /** A buffer of at least so many bytes; its content is undefined. */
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
