/**
 * Allocates typed arrays as views of shared buffers, as Node's `Buffer` pool does: a buffer of its own costs more than computing a short
 * series. No memory is handed out twice. A view keeps its whole buffer alive, so copy what is kept after a query has ended.
 */

const poolBytes = 131_072;
/** V8 keeps smaller arrays on its heap, where they are cheap. */
const pooledBytesMin = 65;
const pooledBytesMax = poolBytes / 8;

let pool = new ArrayBuffer(0);
let usedBytes = poolBytes;

/** Returns an array of zeros. */
export function pooledFloats(length: number): Float64Array {
  const offset = reserve(length * Float64Array.BYTES_PER_ELEMENT);
  return offset === undefined ? new Float64Array(length) : new Float64Array(pool, offset, length);
}

/** Returns an array of zeros. */
export function pooledBytes(length: number): Uint8Array {
  const offset = reserve(length);
  return offset === undefined ? new Uint8Array(length) : new Uint8Array(pool, offset, length);
}

/** Returns an offset in `pool` that is a multiple of eight, or undefined for a size that is not pooled. */
function reserve(bytes: number): number | undefined {
  if (bytes < pooledBytesMin || bytes > pooledBytesMax) return undefined;
  if (usedBytes + bytes > poolBytes) {
    pool = new ArrayBuffer(poolBytes);
    usedBytes = 0;
  }
  const offset = usedBytes;
  usedBytes += (bytes + 7) & ~7;
  return offset;
}
