import { type Reply, ReplyError } from "./reply.ts";

/** The server sent invalid RESP2, or a reply that exceeds the limits. The connection must be closed. */
export class ProtocolError extends Error {
  override readonly name = "ProtocolError";
}

/** How large replies may be. */
export interface ReplyLimits {
  /** Maximum size of a bulk string. */
  readonly bulkBytesMax: number;
  /** Maximum number of elements in an array. */
  readonly elementsMax: number;
}

/** Maximum nesting depth of arrays. No command of this package returns a deeper reply. */
const depthMax = 8;

/** Maximum size of a line, such as an error message, an integer or a length prefix. */
const lineBytesMax = 64 * 1024;

const shortLineBytes = 16;

/** Up to this length, which covers hash field names, copying a bulk string in a loop is faster than creating a view. */
const shortBulkBytes = 64;

/** Common status replies. The parser returns these constants instead of allocating a string each time. */
const frequentLines: readonly { readonly text: string; readonly bytes: Uint8Array }[] = ["QUEUED", "OK"].map(
  (text) => ({ text, bytes: Buffer.from(text) }),
);

/** An array whose elements have not all arrived yet. */
interface OpenArray {
  readonly elements: Reply[];
  readonly size: number;
}

const plus = 0x2b;
const minus = 0x2d;
const colon = 0x3a;
const dollar = 0x24;
const star = 0x2a;
const carriageReturn = 0x0d;
const lineFeed = 0x0a;

/**
 * An incremental RESP2 parser. The input may be split at any byte. The parser keeps the elements of unfinished arrays, so it
 * scans no byte twice except those of an unfinished line.
 */
export class ReplyParser {
  readonly #limits: ReplyLimits;
  readonly #mayShare: () => boolean;
  #rest: Buffer = Buffer.alloc(0);
  #position = 0;
  /** Buffered input of an incomplete line or bulk string. Parsing resumes once `#neededBytes` are buffered. */
  #waiting: Buffer[] = [];
  #waitingBytes = 0;
  #neededBytes = 0;
  readonly #arrays: OpenArray[] = [];

  /** @param mayShare - whether bulk strings of the current reply may be views of the received bytes instead of copies */
  constructor(limits: ReplyLimits, mayShare: () => boolean = () => false) {
    this.#mayShare = mayShare;
    this.#limits = limits;
  }

  /**
   * Parses the next piece of input, and calls `onReply` for each reply that it completes, in order.
   *
   * @throws {ProtocolError} the parser must not be used afterwards
   */
  push(piece: Buffer, onReply: (reply: Reply) => void): void {
    this.#waiting.push(piece);
    this.#waitingBytes += piece.length;
    if (this.#waitingBytes < this.#neededBytes) return;
    this.#rest = this.#waiting.length === 1 ? piece : Buffer.concat(this.#waiting, this.#waitingBytes);
    this.#position = 0;
    for (;;) {
      const start = this.#position;
      this.#neededBytes = 0;
      const value = this.#value();
      if (value === undefined) {
        this.#keep(start);
        return;
      }
      const reply = this.#place(value);
      if (reply !== undefined) onReply(reply);
    }
  }

  #keep(start: number): void {
    const left = this.#rest.subarray(start);
    this.#rest = left;
    this.#waiting = left.length === 0 ? [] : [left];
    this.#waitingBytes = left.length;
  }

  /** Parses the next value or array header. Returns undefined if more input is needed. */
  #value(): Reply | OpenArray | undefined {
    const rest = this.#rest;
    if (this.#position >= rest.length) return undefined;
    const type = rest[this.#position];
    const end = this.#lineEnd();
    if (end < 0) {
      if (rest.length - this.#position > lineBytesMax)
        throw new ProtocolError(`a line of the reply is longer than ${lineBytesMax} bytes`);
      return undefined;
    }
    const start = this.#position + 1;
    if (end <= start || rest[end - 1] !== carriageReturn) throw this.#unexpected(this.#position);
    switch (type) {
      case colon:
        this.#position = end + 1;
        return this.#integer(start, end - 1);
      case plus:
        this.#position = end + 1;
        return this.#line(start, end - 1);
      case minus:
        this.#position = end + 1;
        return new ReplyError(rest.toString("utf8", start, end - 1));
      case dollar:
        return this.#bulk(start, end);
      case star:
        return this.#array(start, end);
      default:
        throw this.#unexpected(this.#position);
    }
  }

  /** Finds the next line feed, or returns -1. Most lines are a few bytes, for which a loop is faster than `indexOf`. */
  #lineEnd(): number {
    const rest = this.#rest;
    const near = Math.min(this.#position + shortLineBytes, rest.length);
    for (let at = this.#position; at < near; at++) if (rest[at] === lineFeed) return at;
    return rest.indexOf(lineFeed, near);
  }

  #line(start: number, end: number): string {
    for (const { text, bytes } of frequentLines) {
      if (bytes.length !== end - start) continue;
      let at = 0;
      while (at < bytes.length && this.#rest[start + at] === bytes[at]) at++;
      if (at === bytes.length) return text;
    }
    return this.#rest.toString("latin1", start, end);
  }

  #bulk(start: number, lineEnd: number): Reply | undefined {
    const length = this.#integer(start, lineEnd - 1);
    const body = lineEnd + 1;
    if (length === -1) {
      this.#position = body;
      return null;
    }
    if (length < 0 || length > this.#limits.bulkBytesMax)
      throw new ProtocolError(
        `expected a bulk string of at most ${this.#limits.bulkBytesMax} bytes, got ${length}`,
      );
    const end = body + length;
    if (end + 2 > this.#rest.length) {
      this.#neededBytes = end + 2 - this.#position;
      return undefined;
    }
    if (this.#rest[end] !== carriageReturn || this.#rest[end + 1] !== lineFeed) throw this.#unexpected(end);
    this.#position = end + 2;
    const rest = this.#rest;
    if (this.#mayShare()) return new Uint8Array(rest.buffer, rest.byteOffset + body, length);
    // The bytes are copied, because a view would keep the whole receive buffer in memory.
    if (length > shortBulkBytes) return new Uint8Array(rest.subarray(body, end));
    const bytes = new Uint8Array(length);
    for (let i = 0; i < length; i++) bytes[i] = rest[body + i]!;
    return bytes;
  }

  #array(start: number, lineEnd: number): Reply | OpenArray {
    const size = this.#integer(start, lineEnd - 1);
    this.#position = lineEnd + 1;
    if (size === -1) return null;
    if (size < 0 || size > this.#limits.elementsMax)
      throw new ProtocolError(
        `expected an array of at most ${this.#limits.elementsMax} elements, got ${size}`,
      );
    if (size === 0) return [];
    if (this.#arrays.length === depthMax)
      throw new ProtocolError(`the reply nests arrays deeper than ${depthMax}`);
    const array = { elements: [], size };
    this.#arrays.push(array);
    return array;
  }

  /** Appends a value to the innermost open array, if any. Returns the top-level reply if the value completes one. */
  #place(value: Reply | OpenArray): Reply | undefined {
    if (value === this.#arrays.at(-1)) return undefined;
    // Any value other than the array that was just opened is a complete reply.
    let complete = value as Reply;
    for (let array = this.#arrays.at(-1); array !== undefined; array = this.#arrays.at(-1)) {
      array.elements.push(complete);
      if (array.elements.length < array.size) return undefined;
      this.#arrays.pop();
      complete = array.elements;
    }
    return complete;
  }

  #integer(start: number, end: number): number {
    const rest = this.#rest;
    const isNegative = rest[start] === minus;
    let at = isNegative ? start + 1 : start;
    if (at === end || end - at > 16) throw this.#unexpected(start);
    let value = 0;
    for (; at < end; at++) {
      const digit = rest[at]! - 0x30;
      if (digit < 0 || digit > 9) throw this.#unexpected(start);
      value = value * 10 + digit;
    }
    return isNegative ? -value : value;
  }

  #unexpected(position: number): ProtocolError {
    const seen = this.#rest.toString("latin1", position, position + 32);
    return new ProtocolError(`expected a reply in RESP2, got ${JSON.stringify(seen)}`);
  }
}
