import type { Fragment } from "@mon/store";
import { type Hash64, murmur3 } from "@mon/store/driver";

/** Minimum size of a fragment with a lazy id. Hashing a smaller one is cheaper than creating an object with getters. */
export const lazyIdBytesMin = 1_024;

/**
 * A fragment whose id is computed when it is first read. History is not deduplicated, and the embedded store needs no id to write it,
 * so an import into a standalone broker saves a sixth of its time on the main thread.
 */
export function withLazyId({
  hostId,
  hostHash,
  timestampMs,
  bytes,
  seriesIdentity,
}: Omit<Fragment, "idHigh" | "idLow">): Fragment {
  let id: Hash64 | undefined;
  return {
    hostId,
    hostHash,
    timestampMs,
    bytes,
    seriesIdentity,
    get idHigh(): number {
      id ??= murmur3(bytes);
      return id.high;
    },
    get idLow(): number {
      id ??= murmur3(bytes);
      return id.low;
    },
  };
}
