import { ProtoReader } from "./proto-reader.ts";

/** The tag of a sample within a series, in both versions. */
const samplesTag = 0x12;
const valueTag = 0x09;
const timestampTag = 0x10;
/** The usual sample field has its tag and length, a value unless that is 0, and a six-byte timestamp, which covers the years 1971 to 2109. */
const usual = { headBytes: 2, valueBytes: 9, timestampBytes: 7 } as const;

/** The sample of a request that was read last. One object is reused for all samples. */
export class SentSample {
  timestampMs = 0;
  /** The offset of the value in the request, or −1 if the sample has none. */
  valueAt = -1;
  readonly #view: DataView;
  readonly #fields: ProtoReader;

  constructor(request: Buffer) {
    this.#view = new DataView(request.buffer, request.byteOffset, request.length);
    this.#fields = new ProtoReader(request, 0, 0);
  }

  /**
   * Reads the next field of a series if it is a sample.
   *
   * @returns whether it was one
   * @throws {MalformedRequest}
   */
  read(series: ProtoReader): boolean {
    const end = this.readUsual(series.position, series.end);
    if (end < 0) return this.#readAny(series);
    series.position = end;
    return true;
  }

  /** Reads the field at an offset if it is a sample in the usual encoding. @returns its end, or −1 */
  readUsual(at: number, limit: number): number {
    const view = this.#view;
    if (at + usual.headBytes + usual.timestampBytes > limit || view.getUint8(at) !== samplesTag) return -1;
    const hasValue = view.getUint8(at + usual.headBytes) === valueTag;
    const time = at + usual.headBytes + (hasValue ? usual.valueBytes : 0);
    const end = time + usual.timestampBytes;
    if (end > limit || view.getUint8(at + 1) !== end - at - usual.headBytes) return -1;
    const low = view.getInt32(time + 1, true);
    const high = view.getUint16(time + 5, true);
    // The first five bytes of the varint have the continuation bit, and the sixth has not.
    if (view.getUint8(time) !== timestampTag || (~low & 0x8080_8080) !== 0 || (high & 0x8080) !== 0x80)
      return -1;
    this.timestampMs = varintBits(high) * 2 ** 28 + varintBits(low);
    this.valueAt = hasValue ? at + usual.headBytes + 1 : -1;
    return end;
  }

  #readAny(series: ProtoReader): boolean {
    const { position } = series;
    if (!series.hasMore || series.varint() !== samplesTag) {
      series.position = position;
      return false;
    }
    const fields = series.enter(this.#fields);
    this.timestampMs = 0;
    this.valueAt = -1;
    while (fields.hasMore) {
      const field = fields.varint();
      if (field === valueTag) this.valueAt = fields.skip(8);
      else if (field === timestampTag) this.timestampMs = fields.int64();
      else fields.skipField(field);
    }
    return true;
  }
}

/** Joins the lower seven bits of each byte of a little-endian word. */
function varintBits(word: number): number {
  return (word & 0x7f) | ((word >> 1) & 0x3f80) | ((word >> 2) & 0x1f_c000) | ((word >> 3) & 0xfe0_0000);
}
