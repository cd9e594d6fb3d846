import { Chunk, encodeChunk } from "@mon/store";
import type { Expiry, Piece } from "@mon/store/internal";

/**
 * Returns what is left of a piece from another store, or undefined if all of it has expired. That store may still be in a grace period,
 * or may have just started.
 *
 * @throws {StoreError} STORE_FRAGMENT_INVALID, STORE_CHUNK_INVALID
 */
export function restOfPiece(hostId: string, piece: Piece, expiry: Expiry): Piece | undefined {
  if (piece.timestampMs >= expiry.newestCutoffMs) return piece;
  if (piece.kind === "fragment") {
    const rest = expiry.restOf({ hostId, ...piece });
    return rest && { ...rest, kind: "fragment" };
  }
  const chunk = Chunk.parse(piece.bytes);
  if (chunk.series.every((series) => expiry.cutoffOf(hostId, series) <= chunk.startMs)) return piece;
  const columns = expiry.restOfRuns(hostId, [...chunk.columns()]);
  if (columns.length === 0) return undefined;
  const { idHigh, idLow, joined } = encodeChunk(columns, { version: 1 });
  return { ...piece, idHigh, idLow, bytes: joined };
}
