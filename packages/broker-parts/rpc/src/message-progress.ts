import { Code, ConnectError } from "@connectrpc/connect";

/** How long a message may take from its first byte to its last, in milliseconds. */
const messageTimeMsMax = 30_000;
/** A message with more than `piecesMin` pieces must average at least `pieceBytesMean` bytes in each. */
const piecesMin = 1_000;
const pieceBytesMean = 64;

/**
 * Limits how slowly the messages of a call may arrive. A message that takes too long, or comes in very many tiny pieces, ends the
 * call: it would hold memory for long, and joining the pieces would cost quadratic time.
 */
export class MessageProgress {
  readonly #now: () => number;
  #pieces = 0;
  #bytes = 0;
  #startedAtMs = 0;

  /** @param now - a monotonic clock, in milliseconds */
  constructor(now: () => number) {
    this.#now = now;
  }

  /** A message is complete. */
  messageArrived(): void {
    this.#pieces = 0;
    this.#bytes = 0;
  }

  /** Whether an incomplete message has taken too long. */
  get isStalled(): boolean {
    return this.#pieces > 0 && this.#now() - this.#startedAtMs > messageTimeMsMax;
  }

  /** A piece of a message has arrived. @throws {ConnectError} RESOURCE_EXHAUSTED */
  pieceArrived(bytes: number): void {
    if (this.#pieces++ === 0) this.#startedAtMs = this.#now();
    this.#bytes += bytes;
    if (this.#pieces <= piecesMin || this.#bytes >= this.#pieces * pieceBytesMean) return;
    throw new ConnectError(
      `expected a message in pieces of at least ${pieceBytesMean} bytes, got ${this.#bytes} bytes in ${this.#pieces}`,
      Code.ResourceExhausted,
    );
  }

  /** Passes pieces on. @throws {ConnectError} RESOURCE_EXHAUSTED */
  async *watch(pieces: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const piece of pieces) {
      this.pieceArrived(piece.length);
      yield piece;
    }
  }
}
