import { freeBuffer, freeIfWhole } from "@mon/base/internal";

/** Smaller buffers are left to the garbage collector. */
const freeBytesMin = 1_024;

/** Frees a buffer from LevelDB or from another thread that is no longer needed. */
export function free(memory: ArrayBufferLike): void {
  if (memory.byteLength >= freeBytesMin) freeBuffer(memory);
}

/** Frees the buffer of a byte array if the array covers all of it. */
export function freeOwn(bytes: Uint8Array): void {
  freeIfWhole(bytes, freeBytesMin);
}
