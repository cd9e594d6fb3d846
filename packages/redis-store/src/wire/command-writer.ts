/** The initial buffer size. It is small because most writers hold one or two commands, and a query creates thousands. */
const firstBytes = 256;
/** Up to this length, as that of a command's name or a field, a loop writes a string faster than `Buffer.write`. */
const shortTextLength = 24;

/**
 * Encodes commands in RESP2 into one growing buffer. Each {@link begin} must be followed by as many arguments as it declared.
 * This is not checked, because the check would cost as much as the encoding.
 *
 * @see https://redis.io/docs/latest/develop/reference/protocol-spec/
 */
export class CommandWriter {
  #bytes: Buffer = Buffer.allocUnsafe(firstBytes);
  #length = 0;
  #commands = 0;

  /** Bytes written since {@link take}. */
  get length(): number {
    return this.#length;
  }

  /** The number of commands begun since {@link take}, which is also the number of replies to expect. */
  get commands(): number {
    return this.#commands;
  }

  /** Begins a command of `count` parts, including its name. */
  begin(count: number): this {
    this.#commands++;
    this.#reserve(16);
    this.#bytes[this.#length++] = 0x2a; // *
    this.#number(count);
    this.#lineEnd();
    return this;
  }

  /** Appends a binary argument. */
  bytes(argument: Uint8Array): this {
    this.#reserve(argument.length + 20);
    this.#head(argument.length);
    this.#bytes.set(argument, this.#length);
    this.#length += argument.length;
    this.#lineEnd();
    return this;
  }

  /** Appends one argument that is the concatenation of two byte arrays. */
  joined(first: Uint8Array, second: Uint8Array): this {
    const length = first.length + second.length;
    this.#reserve(length + 20);
    this.#head(length);
    this.#bytes.set(first, this.#length);
    this.#bytes.set(second, this.#length + first.length);
    this.#length += length;
    this.#lineEnd();
    return this;
  }

  /** Appends a string argument, encoded in Latin-1. */
  text(argument: string): this {
    this.#reserve(argument.length + 20);
    this.#head(argument.length);
    if (argument.length > shortTextLength) this.#bytes.write(argument, this.#length, "latin1");
    else for (let i = 0; i < argument.length; i++) this.#bytes[this.#length + i] = argument.charCodeAt(i);
    this.#length += argument.length;
    this.#lineEnd();
    return this;
  }

  /** Appends an integer argument, in decimal. */
  integer(argument: number): this {
    return this.text(String(argument));
  }

  /** Returns a copy of the encoded commands, and resets the writer. */
  take(): Uint8Array {
    const taken = Buffer.from(this.#bytes.subarray(0, this.#length));
    this.#length = 0;
    this.#commands = 0;
    return taken;
  }

  #head(length: number): void {
    this.#bytes[this.#length++] = 0x24; // $
    this.#number(length);
    this.#lineEnd();
  }

  #number(value: number): void {
    if (value < 10) {
      this.#bytes[this.#length++] = 0x30 + value;
      return;
    }
    let digits = 1;
    for (let rest = value; rest >= 10; rest = (rest / 10) | 0) digits++;
    this.#length += digits;
    for (let at = this.#length - 1, rest = value; digits > 0; digits--, at--) {
      this.#bytes[at] = 0x30 + (rest % 10);
      rest = (rest / 10) | 0;
    }
  }

  #lineEnd(): void {
    this.#bytes[this.#length++] = 0x0d;
    this.#bytes[this.#length++] = 0x0a;
  }

  #reserve(bytes: number): void {
    const needed = this.#length + bytes;
    if (needed <= this.#bytes.length) return;
    const grown = Buffer.allocUnsafe(Math.max(needed + firstBytes, this.#bytes.length * 2));
    grown.set(this.#bytes.subarray(0, this.#length));
    this.#bytes = grown;
  }
}
