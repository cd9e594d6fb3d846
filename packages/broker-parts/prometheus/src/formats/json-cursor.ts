import { isUtf8 } from "node:buffer";
import { MalformedInput } from "./series-samples.ts";

const quote = 0x22;
const backslash = 0x5c;
const minus = 0x2d;
const point = 0x2e;
const zero = 0x30;

/** The powers of ten that a double holds exactly. */
const powersOfTen = Float64Array.from({ length: 23 }, (_, exponent) => Number(`1e${exponent}`));
const decimal = /^[+-]?(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?$/i;
/** The longest number without an exponent has 326 characters. */
const wordBytesMax = 512;

/** The escapes of JSON, and those that Go's `%q` adds. `vmctl` quotes labels with it. */
const escapePattern = /\\(?:u[\da-fA-F]{4}|U00(?:0[\da-f]|10)[\da-f]{4}|x[0-7][\da-f]|.)/gs;
const escapedCharacters: ReadonlyMap<string, string> = new Map(
  Object.entries({
    '"': '"',
    "\\": "\\",
    "/": "/",
    a: "\x07",
    b: "\b",
    f: "\f",
    n: "\n",
    r: "\r",
    t: "\t",
    v: "\v",
  }),
);

/**
 * Reads the tokens of one line of JSON from its bytes. `JSON.parse` cannot be used, because VictoriaMetrics and `vmctl` write `NaN` and
 * `+Inf` without quotes, and escape strings as Go does. All methods throw {@link MalformedInput}.
 */
export class JsonCursor {
  readonly #bytes: Buffer;
  #at = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  /** Skips white space. @returns the next byte, or −1 at the end */
  peek(): number {
    const bytes = this.#bytes;
    for (; this.#at < bytes.length; this.#at++) {
      const byte = bytes[this.#at]!;
      if (byte !== 0x20 && byte !== 0x09 && byte !== 0x0d) return byte;
    }
    return -1;
  }

  /** Consumes a character if it is the next one. */
  accept(character: string): boolean {
    if (this.peek() !== character.charCodeAt(0)) return false;
    this.#at++;
    return true;
  }

  /** @param expected - how the error message describes the expected token */
  expect(character: string, expected = `"${character}"`): void {
    if (!this.accept(character)) throw this.unexpected(expected);
  }

  /** Consumes what follows an element of an array or an object. @returns whether another element follows */
  hasNext(closing: "]" | "}"): boolean {
    if (this.accept(",")) return true;
    this.expect(closing, `"," or "${closing}"`);
    return false;
  }

  string(expected: string): string {
    if (this.peek() !== quote) throw this.unexpected(expected);
    const bytes = this.#bytes;
    const start = this.#at + 1;
    let end = start;
    let hasEscapes = false;
    for (; end < bytes.length && bytes[end] !== quote; end++) {
      if (bytes[end] !== backslash) continue;
      hasEscapes = true;
      end++;
    }
    if (end >= bytes.length) throw this.unexpected("a string with a closing quote");
    const text = bytes.toString("utf8", start, end);
    if (text.includes("\ufffd") && !isUtf8(bytes.subarray(start, end)))
      throw this.unexpected("a string in UTF-8");
    const string = hasEscapes ? text.replace(escapePattern, (found) => this.#unescape(found)) : text;
    this.#at = end + 1;
    return string;
  }

  #unescape(sequence: string): string {
    if (sequence.length > 2) return String.fromCodePoint(Number.parseInt(sequence.slice(2), 16));
    const character = escapedCharacters.get(sequence[1]!);
    if (character === undefined) throw this.unexpected(`a string without the invalid escape ${sequence}`);
    return character;
  }

  /** Reads a decimal number. @returns NaN, and consumes nothing, if the next token is something else or overflows */
  number(): number {
    const isNegative = this.peek() === minus;
    const bytes = this.#bytes;
    const first = isNegative ? this.#at + 1 : this.#at;
    let at = first;
    let pointAt = -1;
    let mantissa = 0;
    for (; at < bytes.length; at++) {
      const digit = bytes[at]! - zero;
      if (digit >= 0 && digit <= 9) mantissa = 10 * mantissa + digit;
      else if (digit === point - zero && pointAt < 0 && at > first) pointAt = at;
      else break;
    }
    const decimals = pointAt < 0 ? 0 : at - pointAt - 1;
    const hasExponent = at < bytes.length && (bytes[at]! | 0x20) === 0x65;
    // Dividing two exact numbers rounds correctly (Clinger, 1990). All other cases are left to the runtime.
    if (at === first || hasExponent || mantissa > Number.MAX_SAFE_INTEGER || decimals >= powersOfTen.length)
      return this.#anyNumber();
    this.#at = at;
    const size = decimals === 0 ? mantissa : mantissa / powersOfTen[decimals]!;
    return isNegative ? -size : size;
  }

  #anyNumber(): number {
    const word = this.peekWord();
    const number = decimal.test(word) ? Number(word) : Number.NaN;
    if (!Number.isFinite(number)) return Number.NaN;
    this.#at += word.length;
    return number;
  }

  /** The characters up to the next delimiter: a number, `null`, or a string without white space, with its quotes. */
  peekWord(): string {
    this.peek();
    const bytes = this.#bytes;
    const last = Math.min(bytes.length, this.#at + wordBytesMax);
    let end = this.#at;
    while (end < last && bytes[end]! > 0x20 && bytes[end] !== 0x2c && (bytes[end]! | 0x20) !== 0x7d) end++;
    return bytes.toString("latin1", this.#at, end);
  }

  /** The bytes up to and including the next occurrence of a character; none if the line does not have it. */
  peekThrough(character: string): Buffer {
    return this.#bytes.subarray(this.#at, this.#bytes.indexOf(character.charCodeAt(0), this.#at) + 1);
  }

  /** Consumes bytes that were peeked at. */
  skip(bytes: number): void {
    this.#at += bytes;
  }

  /** Consumes a value of any type, and checks only that its brackets are balanced. @returns its bytes */
  skipValue(): Buffer {
    const start = this.#at;
    for (let depth = 0; ; this.#at++) {
      while (this.peek() === quote) this.string("a string");
      const next = String.fromCharCode(this.peek());
      if (this.#at === this.#bytes.length || (depth === 0 && ",]}".includes(next)))
        return this.#bytes.subarray(start, this.#at);
      if ("[{".includes(next)) depth++;
      else if ("]}".includes(next)) depth--;
    }
  }

  /** Creates the error for an unexpected next token. */
  unexpected(expected: string): MalformedInput {
    const next = this.#bytes.toString("utf8", this.#at, this.#at + 32).trimEnd();
    const got = next === "" ? "the end of the line" : JSON.stringify(next);
    return new MalformedInput(`expected ${expected} at byte ${this.#at + 1}, got ${got}`);
  }
}
