/** The request body is not a valid message of its protocol. */
export class MalformedRequest extends Error {
  override readonly name = "MalformedRequest";
}

/** A cursor over the fields of one Protobuf message. It returns offsets and numbers, and allocates nothing. */
export class ProtoReader {
  readonly bytes: Buffer;
  position: number;
  end: number;

  constructor(bytes: Buffer, position = 0, end: number = bytes.length) {
    this.bytes = bytes;
    this.position = position;
    this.end = end;
  }

  get hasMore(): boolean {
    return this.position < this.end;
  }

  /** Reads an unsigned varint. Values of more than 53 bits lose their lowest bits. */
  varint(): number {
    const first = this.bytes[this.position]!;
    if (first >= 0x80 || this.position >= this.end) return this.#longVarint();
    this.position++;
    return first;
  }

  #longVarint(): number {
    const { bytes, end } = this;
    let value = 0;
    let factor = 1;
    for (let at = this.position, last = at + 10; at < last; factor *= 128) {
      if (at >= end) throw this.#malformed("a message ends in the middle of a field", at);
      const byte = bytes[at++]!;
      value += (byte & 0x7f) * factor;
      if (byte >= 0x80) continue;
      this.position = at;
      return value;
    }
    throw this.#malformed("a varint has more than ten bytes", this.position + 10);
  }

  /** Reads a varint as an `int64`. */
  int64(): number {
    const value = this.varint();
    return value >= 2 ** 63 ? value - 2 ** 64 : value;
  }

  /**
   * Skips `length` bytes.
   *
   * @returns their start offset
   */
  skip(length: number): number {
    const start = this.position;
    if (length > this.end - start) throw this.#malformed("a field is longer than its message");
    this.position = start + length;
    return start;
  }

  /**
   * Skips a length-delimited field.
   *
   * @returns the start offset of its content, which ends at the new `position`
   */
  block(): number {
    return this.skip(this.varint());
  }

  /**
   * Skips an embedded message, and points `inner` at it.
   *
   * @returns `inner`
   */
  enter(inner: ProtoReader): ProtoReader {
    inner.position = this.block();
    inner.end = this.position;
    return inner;
  }

  /** Skips the value of a field whose tag has just been read. */
  skipField(tag: number): void {
    switch (tag & 7) {
      case 0:
        this.varint();
        return;
      case 1:
        this.skip(8);
        return;
      case 2:
        this.block();
        return;
      case 5:
        this.skip(4);
        return;
      default:
        throw this.#malformed(`wire type ${tag & 7} is not known`);
    }
  }

  #malformed(reason: string, position: number = this.position): MalformedRequest {
    return new MalformedRequest(`byte ${position}: ${reason}`);
  }
}
