/** Reads exact numbers of bytes from a stream of chunks. */
export class ChunkReader implements AsyncDisposable {
  readonly #chunks: AsyncIterator<Buffer>;
  #rest: Buffer = Buffer.alloc(0);

  constructor(chunks: AsyncIterable<Buffer>) {
    this.#chunks = chunks[Symbol.asyncIterator]();
  }

  /** Returns the next bytes, which are fewer only at the end of the stream. They may be a view of a chunk. */
  async read(length: number): Promise<Buffer> {
    if (length <= this.#rest.length) {
      const bytes = this.#rest.subarray(0, length);
      this.#rest = this.#rest.subarray(length);
      return bytes;
    }
    const bytes = Buffer.allocUnsafe(length);
    for (let at = 0; ; ) {
      const copied = this.#rest.copy(bytes, at);
      this.#rest = this.#rest.subarray(copied);
      at += copied;
      if (at === length) return bytes;
      const next = await this.#chunks.next();
      if (next.done) return bytes.subarray(0, at);
      this.#rest = next.value;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#chunks.return?.();
  }
}
