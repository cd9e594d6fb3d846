import { constants } from "node:zlib";

/** The encoding effort: `fast` picks an encoding by heuristics, and `small` tries all of them, including zstd. */
export type Effort = "fast" | "small";

/** The maximum number of samples in a column, more than an hour has milliseconds. It bounds allocations for a forged chunk. */
export const columnSamplesMax: number = 2 ** 22;

/** How the values of a column are written: the low bits of its first byte. */
export const method = {
  /** All values are the same decimal: an exponent and a mantissa follow. */
  constantDecimal: 0,
  /** All values are the same: its eight bytes follow. */
  constantBits: 1,
  /** Raw doubles of eight bytes each. */
  bits: 2,
  xor: 3,
  /** Decimals, with their residuals as varints. */
  varints: 4,
  packed: 5,
  prefixed: 6,
  planes: 7,
} as const;

/** The other bits of a column's first byte. */
export const columnFlag = {
  /** The body is the uncompressed length, followed by a zstd frame without its magic number. */
  zstd: 8,
  /** The samples' flags (marks) precede the values. */
  marked: 16,
} as const;

/** The bits of {@link method} in a column's first byte. */
export const methodMask = 7;

/** The fields of the first byte of a decimal column: the exponent (4 bits), the order (2 bits), and two flags. */
export const decimalsHead = {
  exponentMask: 15,
  orderShift: 4,
  orderMask: 3,
  hasStep: 64,
  hasExceptions: 128,
} as const;

/** What every zstd frame begins with. */
export const zstdMagic: Uint8Array = Uint8Array.of(0x28, 0xb5, 0x2f, 0xfd);

/** The zstd options for columns. The chunk has its own lengths and checksums, so the frame omits them. */
export const zstdOptions: { params: Record<number, number> } = {
  params: {
    [constants.ZSTD_c_compressionLevel]: 9,
    [constants.ZSTD_c_checksumFlag]: 0,
    [constants.ZSTD_c_contentSizeFlag]: 0,
  },
};
