/** @deprecated The options are validated and have no effect. */
export interface BlockDecoderOptions {
  /** An integer from 1 to 64. */
  readonly threads?: number;
  /** An integer of at least 0. */
  readonly inlineBytesMax?: number;
}

/** What {@link BlockDecoder} returns for a read. */
interface UnusedRead {
  close(): void;
}

/** @deprecated A store decodes on the thread that reads, and ignores a decoder. This class starts no threads. */
export class BlockDecoder {
  readonly inlineBytesMax: number;

  /** @throws {RangeError} when an option is out of range */
  constructor({ threads = 1, inlineBytesMax = 8_192 }: BlockDecoderOptions = {}) {
    if (!Number.isInteger(threads) || threads < 1 || threads > 64) {
      throw new RangeError(`expected threads to be an integer from 1 to 64, got ${threads}`);
    }
    if (!Number.isInteger(inlineBytesMax) || inlineBytesMax < 0) {
      throw new RangeError(`expected inlineBytesMax to be an integer of at least 0, got ${inlineBytesMax}`);
    }
    this.inlineBytesMax = inlineBytesMax;
  }

  begin(_wants: unknown, _signal?: AbortSignal): UnusedRead {
    return { close() {} };
  }

  beginBatches(_selection: unknown, _signal?: AbortSignal): UnusedRead {
    return { close() {} };
  }

  async close(): Promise<void> {}

  async [Symbol.asyncDispose](): Promise<void> {}
}
