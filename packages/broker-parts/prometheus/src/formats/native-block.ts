import { zstdDecompressSync } from "node:zlib";
import { bitsOf, MalformedInput, type SeriesSamples, staleMarkerBits } from "./series-samples.ts";

/** The two headers that a block may have. VictoriaMetrics added the last timestamp and the precision in 1.82, without a version. */
export type BlockLayout = "before 1.82" | "since 1.82";

/**
 * The encodings of an integer column, indexed by the number in the header: the kind of delta encoding, and whether zstd is
 * applied.
 */
const encodings: readonly ({ readonly form: ColumnForm; readonly isCompressed: boolean } | undefined)[] = [
  undefined,
  { form: "second differences", isCompressed: true },
  { form: "constant difference", isCompressed: false },
  { form: "constant", isCompressed: false },
  { form: "differences", isCompressed: true },
  { form: "second differences", isCompressed: false },
  { form: "differences", isCompressed: false },
];
type ColumnForm = "constant" | "constant difference" | "differences" | "second differences";

const rowsMax = 16_384;
const varintBytesMax = 10;
/** Reserved mantissas, which represent the infinities and the stale marker. */
const special = { infinity: 2n ** 63n - 1n, negativeInfinity: -(2n ** 63n), stale: 2n ** 63n - 2n } as const;

/**
 * Decodes a block of VictoriaMetrics's native format. It has a header, then the timestamps and the values as columns of 64-bit integers.
 * A value is such an integer times a power of ten that all values of the block share.
 *
 * @throws {MalformedInput} also, in practice, for a block that has the other layout
 */
export function decodeNativeBlock(bytes: Buffer, layout: BlockLayout): Omit<SeriesSamples, "labels"> {
  const block = new VarintReader(bytes);
  const firstMs = block.signed();
  const lastMs = layout === "since 1.82" ? Number(block.signed()) : undefined;
  const firstValue = block.signed();
  const rows = Number(block.unsigned());
  const exponent = Number(block.signed());
  const [timeEncoding, valueEncoding] = block.bytes(2);
  const precisionBits = layout === "since 1.82" ? block.bytes(1)[0]! : 64;
  const timeBytes = block.bytes(Number(block.unsigned()));
  const valueBytes = block.bytes(Number(block.unsigned()));
  block.end();
  if (rows < 1 || rows > rowsMax) throw new MalformedInput(`expected 1 to ${rowsMax} samples, got ${rows}`);
  if (Math.abs(exponent) > 0x8000 || precisionBits < 1 || precisionBits > 64)
    throw new MalformedInput("its header is invalid");

  const times = decodeColumn(timeBytes, timeEncoding!, firstMs, rows);
  const timestampsMs = new Float64Array(rows);
  // With a lower precision, rounded timestamps may step back, or miss the last one.
  for (let i = 0, previous = Number(firstMs); i < rows; i++)
    previous = timestampsMs[i] = Math.min(
      Math.max(previous, Number(times[i]!)),
      lastMs ?? Number.POSITIVE_INFINITY,
    );
  if (lastMs !== undefined) {
    if (lastMs < firstMs || (precisionBits === 64 && Number(times.at(-1)) !== lastMs))
      throw new MalformedInput("its timestamps do not match its header");
    timestampsMs[rows - 1] = lastMs;
  }
  return {
    timestampsMs,
    values: valuesOf(decodeColumn(valueBytes, valueEncoding!, firstValue, rows), exponent),
  };
}

function decodeColumn(bytes: Buffer, encodingNumber: number, first: bigint, rows: number): BigInt64Array {
  const encoding = encodings[encodingNumber];
  if (encoding === undefined)
    throw new MalformedInput(`expected an encoding from 1 to 6, got ${encodingNumber}`);
  const { form, isCompressed } = encoding;
  const varints = new VarintReader(isCompressed ? decompress(bytes, varintBytesMax * rows) : bytes);
  const column = new BigInt64Array(rows).fill(first);
  let difference = form === "constant difference" ? varints.signed() : 0n;
  for (let i = 1; i < rows && form !== "constant"; i++) {
    if (form === "differences") difference = varints.signed();
    else if (form === "second differences") difference = BigInt.asIntN(64, difference + varints.signed());
    column[i] = BigInt.asIntN(64, column[i - 1]! + difference);
  }
  varints.end();
  return column;
}

function decompress(bytes: Buffer, maxOutputLength: number): Buffer {
  try {
    return zstdDecompressSync(bytes, { maxOutputLength });
  } catch (error) {
    throw new MalformedInput(`a column cannot be decompressed: ${(error as Error).message}`);
  }
}

function valuesOf(mantissas: BigInt64Array, exponent: number): Float64Array {
  // Go computes large powers as this product. The same rounding gives the values that VictoriaMetrics returns, to the bit.
  const size = Math.abs(exponent);
  const power = Number(`1e${size - (size % 32)}`) * Number(`1e${size % 32}`);
  const values = new Float64Array(mantissas.length);
  for (let i = 0; i < values.length; i++) {
    const mantissa = mantissas[i]!;
    if (mantissa === special.stale) bitsOf(values)[i] = staleMarkerBits;
    else if (mantissa === special.infinity) values[i] = Number.POSITIVE_INFINITY;
    else if (mantissa === special.negativeInfinity) values[i] = Number.NEGATIVE_INFINITY;
    else if (mantissa !== 0n) values[i] = exponent < 0 ? Number(mantissa) / power : Number(mantissa) * power;
  }
  return values;
}

/** Decodes the zigzag encoding, in which the lowest bit is the sign. */
export function fromZigzag(value: bigint): bigint {
  return (value >> 1n) ^ -(value & 1n);
}

/** Reads varints of 64 bits. */
class VarintReader {
  readonly #bytes: Buffer;
  #at = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  unsigned(): bigint {
    let value = 0n;
    for (let shift = 0n; shift < 64n && this.#at < this.#bytes.length; shift += 7n) {
      const byte = this.#bytes[this.#at++]!;
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) return BigInt.asUintN(64, value);
    }
    throw new MalformedInput("a number is cut off or too long");
  }

  /** Reads a zigzag-encoded varint. */
  signed(): bigint {
    return fromZigzag(this.unsigned());
  }

  bytes(length: number): Buffer {
    if (length > this.#bytes.length - this.#at) throw new MalformedInput("a field is longer than the block");
    this.#at += length;
    return this.#bytes.subarray(this.#at - length, this.#at);
  }

  end(): void {
    if (this.#at < this.#bytes.length)
      throw new MalformedInput(`${this.#bytes.length - this.#at} bytes are left over`);
  }
}
