import { Buffer, isUtf8 } from "node:buffer";
import { MessageError } from "@mon/base/internal";
import { pathOf, tooManyElements } from "./field-errors.ts";

/** The maximum nesting depth of objects and lists, as in common decoders. */
const depthMax = 100;

const quote = 0x22;
const backslash = 0x5c;
const comma = 0x2c;
const [openBrace, closeBrace, openBracket, closeBracket] = [0x7b, 0x7d, 0x5b, 0x5d] as const;

/** A path entry for the position before the first element. */
const beforeFirst = -1;

// Regular expressions scan long strings several times faster than loops.
const plainText = /[ !#-[\]-\uffff]*/y;
/** Matches escapes and the plain text after each. The count is limited, because each repetition takes backtracking memory. */
const escapes = /(?:\\.?[ !#-[\]-\uffff]*){1,1000}/sy;
const whiteSpace = /[ \n\r\t]*/y;
const number = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?(?![\w.+-])/y;

/**
 * The type of a value. `nonFinite` is not valid JSON: it is an unquoted `NaN`, `Infinity` or `-Infinity`, as Python writes
 * them.
 */
export type JsonKind = "object" | "list" | "text" | "number" | "nonFinite" | "boolean" | "null";

/**
 * A pull parser for JSON that builds no objects for the values that it skips. All methods throw {@link MessageError}, which
 * names the path of the invalid value.
 */
export class JsonReader {
  /** The whole text, as it came. */
  readonly text: string;
  /** Whether the input is valid UTF-8. If not, it is read as Latin-1 until the invalid string is reached and reported. */
  readonly #isUtf8: boolean;
  readonly #elementsMax: number;
  #elementsLeft: number;
  /** The share of an element that a value counts as if it is neither an object nor a list. */
  readonly #scalarWeight: number;
  #position = 0;
  /** The names and list indexes that lead to the current value. */
  readonly #path: (string | number)[] = [];

  /**
   * @param bytes - UTF-8; a leading byte order mark is ignored
   * @param elementsMax - the limit on skipped values, including nested ones; callers must limit the values that they read
   * @param scalarsPerElement - how many values that are neither objects nor lists count as one
   */
  constructor(bytes: Uint8Array, elementsMax: number, scalarsPerElement = 1) {
    this.#scalarWeight = 1 / scalarsPerElement;
    const sent = textBytes(bytes);
    this.#isUtf8 = isUtf8(sent);
    this.text = sent.toString(this.#isUtf8 ? "utf8" : "latin1");
    this.#elementsMax = elementsMax;
    this.#elementsLeft = elementsMax;
  }

  /** Characters read. */
  get position(): number {
    return this.#position;
  }

  /** Returns the type of the next value without consuming it. */
  peek(): JsonKind {
    const first = this.#next();
    if (first === openBrace) return "object";
    if (first === openBracket) return "list";
    if (first === quote) return "text";
    if (this.#numberEnd() > 0) return "number";
    const word = this.#word();
    if (word === "null") return "null";
    if (word === "true" || word === "false") return "boolean";
    if (word === "NaN" || word === "Infinity" || word === "-Infinity") return "nonFinite";
    throw this.#unexpected("a value");
  }

  /** Begins an object, which {@link JsonReader.nextName} goes through. */
  beginObject(): void {
    this.#begin(openBrace);
  }

  /** Reads the next name of an object; its caller reads the value. @returns undefined at the end of the object */
  nextName(): string | undefined {
    if (!this.#isMore(closeBrace)) return undefined;
    if (this.#next() !== quote) throw this.#unexpected("a name in quotes");
    const name = this.readText();
    this.#take(0x3a);
    this.#path.push(name);
    return name;
  }

  /** Begins a list, which {@link JsonReader.hasItem} goes through. */
  beginList(): void {
    this.#begin(openBracket);
  }

  /** Whether the list has another item, which the caller must then read. @param index - the index of that item */
  hasItem(index: number): boolean {
    const hasItem = this.#isMore(closeBracket);
    if (hasItem) this.#path.push(index);
    return hasItem;
  }

  /** Reads a text. */
  readText(): string {
    const start = this.#position;
    this.#take(quote);
    const { text } = this;
    let end = endOf(plainText, text, this.#position);
    const hasEscapes = text.charCodeAt(end) === backslash;
    while (text.charCodeAt(end) === backslash) end = endOf(escapes, text, end);
    this.#position = end;
    if (text.charCodeAt(end) !== quote) throw this.#unexpected("the end of a text in quotes");
    this.#position++;
    if (!this.#isUtf8 && !isUtf8(Buffer.from(text.slice(start, end), "latin1")))
      throw this.invalid("the text is not UTF-8");
    return hasEscapes ? this.#unescaped(text.slice(start, end + 1)) : text.slice(start + 1, end);
  }

  /** Reads a number, boolean or null. @returns its source text */
  readWord(): string {
    this.#next();
    const word = this.#word();
    this.#position += word.length;
    return word;
  }

  /** Skips the next value. @returns its type */
  skip(): JsonKind {
    const kind = this.peek();
    this.#elementsLeft -= kind === "object" || kind === "list" ? 1 : this.#scalarWeight;
    if (this.#elementsLeft < 0) throw tooManyElements(pathOf(this.#path), this.#elementsMax);
    if (kind === "object") {
      this.beginObject();
      while (this.nextName() !== undefined) this.skip();
    } else if (kind === "list") {
      this.beginList();
      for (let index = 0; this.hasItem(index); index++) this.skip();
    } else if (kind === "text") this.readText();
    else if (kind === "number") this.#position = this.#numberEnd();
    else if (kind === "nonFinite") throw this.#unexpected("a value of JSON");
    else this.readWord();
    return kind;
  }

  /** Consumes the next value. @returns a short description of it for an error message */
  describe(): string {
    const kind = this.peek();
    if (kind === "text") return shownText(this.readText());
    if (kind !== "object" && kind !== "list") return this.readWord();
    this.skip();
    return kind === "object" ? "an object" : "a list";
  }

  /** An error that names the place of the value that is being read. */
  invalid(message: string): MessageError {
    return new MessageError("MESSAGE_INVALID", pathOf(this.#path), message);
  }

  /** Checks that the input has ended. */
  end(): void {
    if (!Number.isNaN(this.#next())) throw this.#unexpected("the end of the text");
  }

  /** Begins an object or a list, which {@link JsonReader.#isMore} goes through. */
  #begin(open: number): void {
    this.#take(open);
    if (this.#path.length === depthMax) throw this.invalid(`expected at most ${depthMax} levels, got more`);
    this.#path.push(beforeFirst);
  }

  /** Consumes the comma or closing bracket after an element, or before the first one. @returns whether another element follows */
  #isMore(close: number): boolean {
    const isFirst = this.#path.pop() === beforeFirst;
    const code = this.#next();
    if (code === close) {
      this.#position++;
      return false;
    }
    if (!isFirst) {
      if (code !== comma) throw this.#unexpected(`"," or "${String.fromCharCode(close)}"`);
      this.#position++;
    }
    return true;
  }

  #take(code: number): void {
    if (this.#next() !== code) throw this.#unexpected(`"${String.fromCharCode(code)}"`);
    this.#position++;
  }

  /** Skips white space. @returns the code of the next character; NaN at the end */
  #next(): number {
    const code = this.text.charCodeAt(this.#position);
    if (code > 0x20) return code;
    this.#position = endOf(whiteSpace, this.text, this.#position);
    return this.text.charCodeAt(this.#position);
  }

  /** @returns where a number that begins at the position ends; 0 when there is none */
  #numberEnd(): number {
    number.lastIndex = this.#position;
    return number.test(this.text) ? number.lastIndex : 0;
  }

  /** Returns the run of letters, digits, signs and dots at the current position. */
  #word(): string {
    const { text } = this;
    let end = this.#position;
    while (isOfWord(text.charCodeAt(end))) end++;
    return text.slice(this.#position, end);
  }

  #unescaped(text: string): string {
    let unescaped: string;
    try {
      unescaped = JSON.parse(text);
    } catch {
      throw this.invalid(`expected escapes of JSON, got ${text.slice(0, 64)}`);
    }
    if (unescaped.isWellFormed()) return unescaped;
    throw this.invalid(`expected whole characters, got half of a surrogate pair in ${text.slice(0, 64)}`);
  }

  #unexpected(expected: string): MessageError {
    const rest = this.text.slice(this.#position, this.#position + 64);
    const [got = ""] = /^(?:[\w.+-]+|.)?/su.exec(rest)!;
    return this.invalid(`expected ${expected}, got ${got === "" ? "the end of the text" : got}`);
  }
}

/** Returns the end of a pattern's match at `start`. The pattern must be sticky and must match the empty string. */
function endOf(pattern: RegExp, text: string, start: number): number {
  pattern.lastIndex = Math.min(start, text.length);
  pattern.test(text);
  return pattern.lastIndex;
}

/** Quotes a string for an error message, and truncates it if it is long. */
export function shownText(text: string): string {
  return text.length > 64 ? `${JSON.stringify(text.slice(0, 64))}…` : JSON.stringify(text);
}

function isOfWord(code: number): boolean {
  const letter = code | 0x20;
  return (
    (code >= 0x30 && code <= 0x39) ||
    (letter >= 0x61 && letter <= 0x7a) ||
    code === 0x2b ||
    code === 0x2d ||
    code === 0x2e
  );
}

/** Returns the input without its byte order mark. @throws {MessageError} for UTF-16 */
function textBytes({ buffer, byteOffset, length }: Uint8Array): Buffer {
  const bytes = Buffer.from(buffer, byteOffset, length);
  const [first, second, third] = bytes;
  const isUtf16 = (first === 0xff && second === 0xfe) || (first === 0xfe && second === 0xff);
  // JSON starts with an ASCII character, so in UTF-16 one of its first two bytes is zero.
  if (isUtf16 || first === 0 || second === 0)
    throw new MessageError("MESSAGE_INVALID", "", "expected JSON in UTF-8, got UTF-16");
  return first === 0xef && second === 0xbb && third === 0xbf ? bytes.subarray(3) : bytes;
}
