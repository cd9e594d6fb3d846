/**
 * Returns the size of an upload's part, counted from 1. S3 accepts 10,000 parts, and the size of a backup is not known in advance.
 * The first 5,000 parts have 8 MiB, and the size then doubles every 1,000 parts, which allows 523 GiB.
 */
export function partBytesOf(partNumber: number): number {
  return 8 * 2 ** 20 * 2 ** Math.max(0, Math.ceil(partNumber / 1_000) - 5);
}

/** Regroups bytes into parts of exactly the given sizes. The last part may be shorter, and empty input gives one empty part. */
export async function* partsOf(
  pieces: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  bytesOf: (partNumber: number) => number,
): AsyncGenerator<Buffer> {
  let partNumber = 1;
  let part = Buffer.allocUnsafe(bytesOf(partNumber));
  let filled = 0;
  for await (const piece of pieces) {
    for (let offset = 0; offset < piece.length; ) {
      if (filled === part.length) {
        yield part;
        part = Buffer.allocUnsafe(bytesOf(++partNumber));
        filled = 0;
      }
      const taken = piece.subarray(offset, offset + part.length - filled);
      part.set(taken, filled);
      filled += taken.length;
      offset += taken.length;
    }
  }
  yield part.subarray(0, filled);
}
