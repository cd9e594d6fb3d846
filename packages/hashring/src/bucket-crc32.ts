// Extends the CRC-32 of a host id with ":" and the digits of a timestamp, without building that string. The crc-32 package
// needs the string, which makes a lookup about four times as slow; see bench/crc32.md.
//
// In this file, "state" is the inverted CRC register (an int32), and "CRC" is the final value.

/** `TABLES[k * 256 + b]` is the effect of byte `b` followed by `k` zero bytes, for k up to 13. */
const TABLES: Int32Array = createTables();

/** `PAIRS[k * 100 + n]` is the effect of the two ASCII digits of n followed by 2k zero bytes, for k up to 5. */
const PAIRS: Int32Array = createPairs();

/** `COLON_AND_DIGIT[d]` is the effect of ":" and the digit d followed by 12 zero bytes. */
const COLON_AND_DIGIT: Int32Array = createColonAndDigit();

/**
 * The signed CRC-32 of `${hostId}:${bucketStart}`, without building that string.
 *
 * @param hostCrc32 - the CRC of the host id, signed or unsigned
 * @param high - `bucketStart` (a safe integer) divided by 10^8 and rounded towards zero. The timestamp is split in two
 *   because V8 passes small integers unboxed, but would allocate a large one on the heap.
 * @param low - the remainder of that division, with the same sign
 */
export function signedCrc32OfBucket(hostCrc32: number, high: number, low: number): number {
  // Timestamps from 2001 to 2286 have thirteen digits.
  if (high >= 1e4 && high < 1e5) return ~updateThirteenDigits(~hostCrc32, high, low);
  const afterColon = updateByte(~hostCrc32, 0x3a);
  if (high < 0 || low < 0) return ~updateDigits(updateByte(afterColon, 0x2d), 0 - high, 0 - low);
  return ~updateDigits(afterColon, high, low);
}

function createTables(): Int32Array {
  const tables = new Int32Array(14 * 256);
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ 0xedb88320 : crc >>> 1;
    tables[byte] = crc;
  }
  for (let i = 256; i < tables.length; i++) {
    const shorter = tables[i - 256]!;
    tables[i] = (shorter >>> 8) ^ tables[shorter & 0xff]!;
  }
  return tables;
}

function createPairs(): Int32Array {
  return Int32Array.from({ length: 6 * 100 }, (_, i) => {
    const [zeros, number] = [2 * Math.floor(i / 100), i % 100];
    const [tens, ones] = [0x30 + Math.floor(number / 10), 0x30 + (number % 10)];
    return TABLES[(zeros + 1) * 256 + tens]! ^ TABLES[zeros * 256 + ones]!;
  });
}

function createColonAndDigit(): Int32Array {
  return Int32Array.from(
    { length: 10 },
    (_, digit) => TABLES[13 * 256 + 0x3a]! ^ TABLES[12 * 256 + 0x30 + digit]!,
  );
}

function updateByte(state: number, byte: number): number {
  return TABLES[(state ^ byte) & 0xff]! ^ (state >>> 8);
}

/**
 * Updates the state with ":" and thirteen digits: five from `high`, then eight from `low`.
 *
 * CRC is linear, so the effect of the whole string is the XOR of the effects of its parts, each padded with zeros. The
 * table lookups are therefore independent of each other, unlike those of a byte-by-byte loop.
 */
function updateThirteenDigits(state: number, high: number, low: number): number {
  const high3 = (high / 100) | 0;
  const first = (high3 / 100) | 0;
  const upper4 = (low / 10_000) | 0;
  const upper2 = (upper4 / 100) | 0;
  const lower4 = low - upper4 * 10_000;
  const lower2 = (lower4 / 100) | 0;
  return (
    TABLES[3328 + (state & 0xff)]! ^
    TABLES[3072 + ((state >>> 8) & 0xff)]! ^
    TABLES[2816 + ((state >>> 16) & 0xff)]! ^
    TABLES[2560 + (state >>> 24)]! ^
    COLON_AND_DIGIT[first]! ^
    PAIRS[500 + high3 - first * 100]! ^
    PAIRS[400 + high - high3 * 100]! ^
    PAIRS[300 + upper2]! ^
    PAIRS[200 + upper4 - upper2 * 100]! ^
    PAIRS[100 + lower2]! ^
    PAIRS[lower4 - lower2 * 100]!
  );
}

/** Updates the state with the digits of high × 10^8 + low, without leading zeros. */
function updateDigits(state: number, high: number, low: number): number {
  if (high === 0) return updateSmallInteger(state, low);
  state = updateSmallInteger(state, high);
  for (let unit = 1e7; unit >= 1; unit /= 10) state = updateByte(state, 0x30 + (((low / unit) | 0) % 10));
  return state;
}

function updateSmallInteger(state: number, value: number): number {
  if (value >= 10) state = updateSmallInteger(state, (value / 10) | 0);
  return updateByte(state, 0x30 + (value % 10));
}
