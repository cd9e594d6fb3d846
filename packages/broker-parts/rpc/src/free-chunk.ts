import { freeIfWhole } from "@mon/base/internal";

/** Smaller chunks cost more to free than to collect. */
const bytesMin = 8_192;

/**
 * Frees a chunk that was read from a connection, unless it shares its memory. Left to the garbage collector, large chunks would
 * trigger a full collection every few requests.
 */
export function freeChunk(chunk: Buffer): void {
  freeIfWhole(chunk, bytesMin);
}
