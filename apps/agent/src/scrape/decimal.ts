/** The powers of ten that a double holds exactly. */
const powersOfTen = Float64Array.from({ length: 23 }, (_, exponent) => Number(`1e${exponent}`));

const [zero, point, plus, minus, letterE] = [0x30, 0x2e, 0x2b, 0x2d, 0x65];

/** Parses decimal numbers from bytes, without creating strings. */
export class DecimalReader {
  /** The position after the last number. */
  end = 0;

  /** Reads a number such as `-1.5e+09`, with the same result as `Number`. It returns NaN if none begins at `start`. */
  read(bytes: Buffer, start: number): number {
    const isNegative = bytes[start] === minus;
    const first = isNegative ? start + 1 : start;
    let i = first;
    let mantissa = 0;
    let exponent = 0;
    while (isDigit(bytes[i]!)) mantissa = mantissa * 10 + (bytes[i++]! - zero);
    if (i === first) return Number.NaN;
    if (bytes[i] === point)
      for (i++; isDigit(bytes[i]!); exponent--) mantissa = mantissa * 10 + (bytes[i++]! - zero);
    if ((bytes[i]! | 0x20) === letterE) {
      const sign = bytes[++i];
      const written = this.readDigits(bytes, sign === plus || sign === minus ? i + 1 : i);
      if (Number.isNaN(written)) return written;
      i = this.end;
      exponent += sign === minus ? -written : written;
    }
    this.end = i;
    // With two exact operands, one multiplication or division rounds correctly (Clinger's fast path).
    if (mantissa > Number.MAX_SAFE_INTEGER || Math.abs(exponent) >= powersOfTen.length)
      return Number(bytes.toString("latin1", start, i));
    const value = exponent < 0 ? mantissa / powersOfTen[-exponent]! : mantissa * powersOfTen[exponent]!;
    return isNegative ? -value : value;
  }

  /** Reads an integer without a sign, which is exact if it is a safe integer. It returns NaN if none begins at `start`. */
  readDigits(bytes: Buffer, start: number): number {
    let i = start;
    let value = 0;
    while (isDigit(bytes[i]!)) value = value * 10 + (bytes[i++]! - zero);
    this.end = i;
    return i === start ? Number.NaN : value;
  }
}

function isDigit(byte: number): boolean {
  return byte >= zero && byte <= zero + 9;
}
