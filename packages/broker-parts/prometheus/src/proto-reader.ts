/** A request is no message of its protocol. */
export class MalformedRequest extends Error {
  override readonly name = "MalformedRequest";
}

/** Reads the fields of one Protobuf message after another, without making anything of them. */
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

  /** An unsigned varint as a number; of more than 53 bits the lowest are lost. */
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

  /** A varint that stands for an `int64`. */
  int64(): number {
    const value = this.varint();
    return value >= 2 ** 63 ? value - 2 ** 64 : value;
  }

  /** Steps over bytes. @returns where they begin */
  skip(length: number): number {
    const start = this.position;
    if (length > this.end - start) throw this.#malformed("a field is longer than its message");
    this.position = start + length;
    return start;
  }

  /** Steps over a text, a list or a message. @returns where it begins; it ends at the position */
  block(): number {
    return this.skip(this.varint());
  }

  /** Steps over a message, and has another reader read it. @returns that reader */
  enter(inner: ProtoReader): ProtoReader {
    inner.position = this.block();
    inner.end = this.position;
    return inner;
  }

  /** Steps over a field that is not needed. */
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
