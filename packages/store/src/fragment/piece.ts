import { murmur3 } from "../bytes/murmur3.ts";
import { chunkId } from "../chunk/chunk-id.ts";
import type { Fragment } from "./fragment.ts";

/**
 * The unit in which a partition is copied verbatim: a fragment or a chunk. Both are content-addressed (R3), so two stores can
 * tell from the ids which pieces they have in common.
 */
export interface Piece extends Pick<Fragment, "idHigh" | "idLow" | "bytes"> {
  /** `packed` is a fully compressed chunk that held all data of its block when it was written. */
  readonly kind: "fragment" | "chunk" | "packed";
  /** The timestamp of a fragment; of a chunk, the start of its block. In milliseconds since the Unix epoch. */
  readonly timestampMs: number;
}

/** The identity of a piece within its partition. */
export type PieceName = Pick<Piece, "timestampMs" | "idHigh" | "idLow">;

/** Whether the hash of a piece's bytes matches its id. O(bytes). */
export function isIntact({ kind, idHigh, idLow, bytes }: Piece): boolean {
  const { high, low } = kind === "fragment" ? murmur3(bytes) : chunkId(bytes);
  return high === idHigh && low === idLow;
}
