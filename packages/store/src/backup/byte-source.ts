/** Bytes in pieces of any size. */
export type Pieces = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

/** Reads exact byte counts from a stream of pieces of any size. It holds only the current piece and the requested bytes. */
export class ByteSource {
  readonly #pieces: AsyncIterator<Uint8Array> | Iterator<Uint8Array>;
  #rest: Uint8Array = new Uint8Array(0);
  #offset = 0;

  constructor(pieces: Pieces) {
    this.#pieces =
      Symbol.asyncIterator in pieces ? pieces[Symbol.asyncIterator]() : pieces[Symbol.iterator]();
  }

  /** Bytes taken so far. */
  get offset(): number {
    return this.#offset;
  }

  /** Returns the next `count` bytes, or fewer at the end of the stream. Bytes that lie within one piece are not copied. */
  async take(count: number): Promise<Uint8Array> {
    let taken = this.#takeRest(count);
    if (taken.length === count) return taken;
    const parts = [taken];
    let missing = count - taken.length;
    while (missing > 0) {
      const next = await this.#pieces.next();
      if (next.done) break;
      this.#rest = next.value;
      taken = this.#takeRest(missing);
      parts.push(taken);
      missing -= taken.length;
    }
    return parts.length === 1 ? parts[0]! : joined(parts, count - missing);
  }

  /** Closes the source; what was not taken is dropped. */
  async close(): Promise<void> {
    await this.#pieces.return?.();
  }

  #takeRest(count: number): Uint8Array {
    const taken = this.#rest.subarray(0, count);
    this.#rest = this.#rest.subarray(taken.length);
    this.#offset += taken.length;
    return taken;
  }
}

function joined(parts: readonly Uint8Array[], size: number): Uint8Array {
  const bytes = new Uint8Array(size);
  let at = 0;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}
