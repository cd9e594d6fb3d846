import { MessageError } from "./message-error.ts";

/** The size of the prefix of each message: a compression flag and the length. */
export const frameHeadBytes = 5;

/** A message up to this size gets its whole buffer when its first bytes arrive. */
const leastBytes = 64 * 1024;

/** A pool of reusable buffers for messages. */
interface BufferPool {
  /** @returns a buffer of at least this size */
  take(bytes: number): Buffer;
  give(buffer: Uint8Array): void;
}

export interface FrameReaderOptions {
  /** The maximum message size. A longer message is refused as soon as its prefix has arrived. */
  readonly messageBytesMax: number;
  /** Memory for messages that come in several pieces. By default each message gets its own. */
  readonly buffers?: BufferPool;
  /** Turns a refusal into the caller's own kind of error. */
  readonly errorOf?: (refusal: MessageError) => Error;
}

/**
 * Splits the byte stream of a gRPC call into messages. A message that lies within one piece of input is returned as a view, and
 * one that spans several is copied together.
 *
 * @see https://github.com/grpc/grpc/blob/master/doc/PROTOCOL-HTTP2.md, "Length-Prefixed-Message"
 */
export class FrameReader {
  readonly #options: FrameReaderOptions;
  readonly #head = Buffer.alloc(frameHeadBytes);
  #headFilled = 0;
  /** The buffer for an incomplete message; undefined between messages. */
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

  /** Grows the buffer with the bytes that have arrived, not to the untrusted length in the prefix. */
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

/** Returns a message with its gRPC prefix. */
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

/** The parts of an HTTP/2 request that say which protocol it speaks. Node's `Http2ServerRequest` has them. */
export interface RequestHead {
  readonly method: string;
  /** The keys are in lower case. */
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
}

/** Whether a call is plain gRPC over HTTP/2: binary, uncompressed, without a deadline. Connect serves all others. */
export function isPlainGrpc({ headers, method }: RequestHead): boolean {
  const type = headers["content-type"];
  const encoding = headers["grpc-encoding"];
  return (
    method === "POST" &&
    (type === "application/grpc" || type === "application/grpc+proto") &&
    (encoding === undefined || encoding === "identity") &&
    headers["grpc-timeout"] === undefined
  );
}
