import { encodeChunk, type Partition, type SeriesColumn, seriesKey } from "@mon/store";
import { isKeyBefore, mergeColumns, type Piece } from "@mon/store/internal";
import { pieceMax } from "../query/host-segments.ts";

/**
 * Folds the columns that several segments have of a partition into the chunk that `HostSegments` would make.
 *
 * @param parts - may use the arrays of a column again for the next one
 * @returns undefined if they are empty, or may need several chunks
 */
export function foldedPiece(
  { blockStartMs }: Partition,
  parts: readonly Iterable<SeriesColumn>[],
): Piece | undefined {
  const bySeries = new Map<string, SeriesColumn>();
  let samples = 0;
  for (const part of parts) {
    for (const column of part) {
      const key = seriesKey(column.series);
      const known = bySeries.get(key);
      bySeries.set(key, mergeColumns(known === undefined ? [column] : [known, column]).column);
      samples += column.values.length;
      if (bySeries.size > pieceMax.series || samples > pieceMax.samples) return undefined;
    }
  }
  if (samples === 0) return undefined;
  const columns = [...bySeries.values()].sort((a, b) => (isKeyBefore(a.series, b.series) ? -1 : 1));
  const { idHigh, idLow, joined: bytes } = encodeChunk(columns);
  return { kind: "packed", timestampMs: blockStartMs, idHigh, idLow, bytes };
}
