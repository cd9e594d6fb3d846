import { freeBuffer, freeIfWhole } from "@mon/base";

/** Less than this is not worth the call. */
const freeBytesMin = 1_024;

/** Frees a buffer from LevelDB or from another thread that is no longer needed. */
export function free(memory: ArrayBufferLike): void {
  if (memory.byteLength >= freeBytesMin) freeBuffer(memory);
}

/** Frees the memory of bytes that do not share it; shared memory stays. */
export function freeOwn(bytes: Uint8Array): void {
  freeIfWhole(bytes, freeBytesMin);
}
