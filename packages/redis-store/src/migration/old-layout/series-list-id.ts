import { hash } from "node:crypto";

/** Returns the id of a series list, in Latin-1. The hash is cryptographic, because all hosts share the lists. */
export function seriesListIdFrom(bytes: Uint8Array): string {
  return hash("sha256", bytes, "buffer").toString("latin1", 0, 8);
}
