import { MessageError } from "./check/message-error.ts";

/** Bytes before each message: a flag that says whether it is compressed, and its length. */
export const frameHeadBytes = 5;

/** Up to this size, memory for a message is allocated whole when its first bytes come. */
const leastBytes = 64 * 1024;

/** Memory that is used again for messages. */
interface BufferPool {
  /** @returns a buffer of at least so many bytes */
  take(bytes: number): Buffer;
  give(buffer: Uint8Array): void;
}

/** How frames are read. */
export interface FrameReaderOptions {
  /** A longer message is refused before its bytes are waited for. */
  readonly messageBytesMax: number;
  /** Memory for messages that come in several pieces. By default each message gets its own. */
  readonly buffers?: BufferPool;
  /** Turns a refusal into the caller's own kind of error. */
  readonly errorOf?: (refusal: MessageError) => Error;
}

/**
 * Cuts the bytes of a gRPC call into messages, whatever pieces the bytes come in. A message that lies whole in one piece is
 * a view of it; one that is spread over several is joined as they come.
 *
 * @see https://github.com/grpc/grpc/blob/master/doc/PROTOCOL-HTTP2.md, "Length-Prefixed-Message"
 */
export class FrameReader {
  readonly #options: FrameReaderOptions;
  readonly #head = Buffer.alloc(frameHeadBytes);
  #headFilled = 0;
  /** What has come of an incomplete message; undefined while none has begun. */
  #message: Buffer | undefined;
  #filled = 0;
  /** The length of that message. */
  #wanted = 0;

  constructor(options: FrameReaderOptions) {
    this.#options = options;
  }

  /** Whether the last message is incomplete. */
  get isInMessage(): boolean {
    return this.#headFilled > 0;
  }

  /**
   * Reads the next piece, and calls `use` with each message that it completes.
   *
   * @throws {MessageError} or what `errorOf` makes of it: MESSAGE_TOO_LARGE, or MESSAGE_INVALID for a compressed message
   * @throws what `use` throws
   */
  read(piece: Uint8Array, use: (message: Uint8Array) => void): void {
    let rest = piece;
    while (rest.length > 0) {
      if (this.#headFilled === 0 && rest.length >= frameHeadBytes) {
        const end = frameHeadBytes + this.#lengthIn(rest);
        if (end <= rest.length) {
          use(rest.subarray(frameHeadBytes, end));
          rest = rest.subarray(end);
          continue;
        }
      }
      rest = rest.subarray(this.#isHeadWhole ? this.#readBody(rest) : this.#readHead(rest));
      if (!this.#isHeadWhole || this.#filled < this.#wanted) continue;
      const message = this.#message ?? Buffer.alloc(0);
      this.#headFilled = 0;
      this.#message = undefined;
      this.#filled = 0;
      use(message.subarray(0, this.#wanted));
    }
  }

  get #isHeadWhole(): boolean {
    return this.#headFilled === frameHeadBytes;
  }

  /** @returns how many bytes of the piece belong to the head */
  #readHead(piece: Uint8Array): number {
    const count = Math.min(piece.length, frameHeadBytes - this.#headFilled);
    this.#head.set(piece.subarray(0, count), this.#headFilled);
    this.#headFilled += count;
    if (this.#isHeadWhole) this.#wanted = this.#lengthIn(this.#head);
    return count;
  }

  /** @returns how many bytes of the piece belong to the message */
  #readBody(piece: Uint8Array): number {
    const count = Math.min(piece.length, this.#wanted - this.#filled);
    this.#reserve(this.#filled + count).set(piece.subarray(0, count), this.#filled);
    this.#filled += count;
    return count;
  }

  /** Memory grows with what has come, not with the length that a head claims. */
  #reserve(bytes: number): Buffer {
    const message = this.#message;
    if (message !== undefined && bytes <= message.length) return message;
    const { buffers } = this.#options;
    const larger =
      buffers?.take(bytes) ?? Buffer.allocUnsafe(Math.min(this.#wanted, Math.max(leastBytes, 2 * bytes)));
    if (message !== undefined) {
      larger.set(message.subarray(0, this.#filled));
      buffers?.give(message);
    }
    this.#message = larger;
    return larger;
  }

  #lengthIn(head: Uint8Array): number {
    const length = ((head[1]! << 24) | (head[2]! << 16) | (head[3]! << 8) | head[4]!) >>> 0;
    const { messageBytesMax, errorOf } = this.#options;
    if (length <= messageBytesMax && head[0] === 0) return length;
    const refusal = length > messageBytesMax ? tooLarge(length, messageBytesMax) : compressed();
    throw errorOf?.(refusal) ?? refusal;
  }
}

function tooLarge(bytes: number, bytesMax: number): MessageError {
  return new MessageError(
    "MESSAGE_TOO_LARGE",
    "",
    `expected a message of at most ${bytesMax} bytes, got ${bytes}`,
  );
}

function compressed(): MessageError {
  return new MessageError(
    "MESSAGE_INVALID",
    "",
    "the message is compressed, but the call has no grpc-encoding: name the compression or send it plain",
  );
}

/** A message with its head. */
export function grpcFrame(message: Uint8Array): Uint8Array {
  const frame = new Uint8Array(frameHeadBytes + message.length);
  writeFrameHead(frame, message.length);
  frame.set(message, frameHeadBytes);
  return frame;
}

/** Writes the head of a message into the first bytes of its frame. */
export function writeFrameHead(frame: Uint8Array, messageBytes: number): void {
  frame[0] = 0;
  frame[1] = messageBytes >>> 24;
  frame[2] = messageBytes >>> 16;
  frame[3] = messageBytes >>> 8;
  frame[4] = messageBytes;
}
