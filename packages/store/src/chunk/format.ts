/** The version that a chunk begins with. The header of version 2 has a summary of each column that is stored apart. */
export type ChunkVersion = 1 | 2;

/** The newest version that this code reads. */
export const newestChunkVersion: ChunkVersion = 2;

/** Bits of a header's flags. */
export const headerFlag = {
  /** What follows is compressed by zstd. */
  zstd: 1,
  /** The first timestamp is before 1970. */
  negativeStart: 2,
} as const;

/**
 * Columns up to this size are stored inline in the header and are covered by its checksum. For such small columns, a separate
 * checksum and a separate fetch would cost too much.
 */
export const inlineBytesMax = 32;

/** The maximum uncompressed size of a header. It bounds allocations for a forged chunk. */
export const headerBytesMax: number = 64 * 1024 * 1024;
