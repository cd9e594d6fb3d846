/**
 * The size of an upload's parts. Cloudflare R2 requires that all but the last are equal, and S3 accepts 10,000 of them. These sizes
 * allow 78 GiB and 527 GiB.
 */
export const partBytes: { readonly small: number; readonly large: number } = {
  small: 8 * 2 ** 20,
  large: 54 * 2 ** 20,
};

/** Regroups bytes into parts of one size, which reuse one buffer. The last part may be shorter, and empty input gives one empty part. */
export async function* partsOf(
  pieces: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  bytes: number,
): AsyncGenerator<Buffer> {
  const part = Buffer.allocUnsafe(bytes);
  let filled = 0;
  for await (const piece of pieces) {
    for (let offset = 0; offset < piece.length; ) {
      if (filled === part.length) {
        yield part;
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
