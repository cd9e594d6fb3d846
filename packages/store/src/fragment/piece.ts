import { murmur3 } from "../bytes/murmur3.ts";
import { chunkId } from "../chunk/chunk-id.ts";
import type { Fragment } from "./fragment.ts";

/**
 * What a partition is made of where it is copied as it is: fragments, and chunks of many. Both are named by their content (R3),
 * so that two stores know by name what they have in common.
 */
export interface Piece extends Pick<Fragment, "idHigh" | "idLow" | "bytes"> {
  /** Packed is a chunk that gets no smaller, and has all that was there of its block. */
  readonly kind: "fragment" | "chunk" | "packed";
  /** The instant of a fragment; of a chunk, the start of its block. In milliseconds since the Unix epoch. */
  readonly timestampMs: number;
}

/** What names a piece of a partition. */
export type PieceName = Pick<Piece, "timestampMs" | "idHigh" | "idLow">;

/** Whether the bytes of a piece are those that its id names. O(bytes). */
export function isIntact({ kind, idHigh, idLow, bytes }: Piece): boolean {
  const { high, low } = kind === "fragment" ? murmur3(bytes) : chunkId(bytes);
  return high === idHigh && low === idLow;
}
