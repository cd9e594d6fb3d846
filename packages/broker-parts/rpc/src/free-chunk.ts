import { freeIfWhole } from "@mon/base";

/** Smaller chunks cost more to free than to collect. */
const bytesMin = 8_192;

/**
 * Frees what was read from a connection, unless it shares its memory. Left to the collector, large chunks would begin a collection of
 * the whole heap every few requests.
 */
export function freeChunk(chunk: Buffer): void {
  freeIfWhole(chunk, bytesMin);
}
