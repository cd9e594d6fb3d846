import { freeBuffer } from "@mon/base/internal";

/** V8 stores typed arrays up to this size inside its heap, so they have no separate memory to free. */
const heapBytesMax = 64;

/** Frees the memory of an array that is no longer needed, and of all arrays that share it. */
export function free(array: Float64Array | Uint32Array): void {
  if (array.byteLength > heapBytesMax) freeBuffer(array.buffer);
}
