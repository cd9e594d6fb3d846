/**
 * Frees a buffer's memory at once; all views of it become empty. Left to the garbage collector, such memory accumulates until
 * V8 starts a collection of the whole heap. A `SharedArrayBuffer` is left alone, as is every buffer on Node 20.
 */
export function freeBuffer(buffer: ArrayBufferLike): void {
  if (buffer instanceof ArrayBuffer && !buffer.detached) buffer.transfer?.(0);
}

/**
 * Frees the memory of a view that covers its whole buffer. A smaller view may share the buffer with others, which stay intact.
 *
 * @param bytesMin - smaller views are left to the garbage collector, which is cheaper for them
 */
export function freeIfWhole(view: ArrayBufferView, bytesMin: number): void {
  if (view.byteLength >= bytesMin && view.byteLength === view.buffer.byteLength) freeBuffer(view.buffer);
}
