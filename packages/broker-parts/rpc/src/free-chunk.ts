/** Smaller chunks cost more to free than to collect. */
const bytesMin = 8_192;

/**
 * Frees what was read from a connection, unless it shares its memory. Left to the collector, large chunks would begin a collection of
 * the whole heap every few requests.
 */
export function freeChunk({ buffer, length }: Buffer): void {
  if (length >= bytesMin && length === buffer.byteLength && buffer instanceof ArrayBuffer) buffer.transfer(0);
}
