import { freeBuffer } from "@mon/base";

/** Typed arrays of at most so many bytes are within V8's heap, and cost it nothing more. */
const heapBytesMax = 64;

/** Frees the memory of an array that is no longer needed, and of all arrays that share it. */
export function free(array: Float64Array | Uint32Array): void {
  if (array.byteLength > heapBytesMax) freeBuffer(array.buffer);
}
