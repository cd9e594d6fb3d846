import { getHeapStatistics } from "node:v8";
import { type ChunkVersion, type EncodedChunk, encodeChunk, type Partition, seriesKey } from "@mon/store";
import { space } from "../database/key.ts";
import { sealed } from "../database/record.ts";
import { chunkKey } from "./chunk-key.ts";
import { ColumnRuns } from "./column-runs.ts";
import { type JoinedRecords, recordsOf } from "./joined-records.ts";
import { storedChunk } from "./stored-chunk.ts";

/** The chunks of a partition, as they are in LevelDB. */
export interface PackRequest {
  readonly partition: Partition;
  readonly records: JoinedRecords;
  /** Of the chunk to be made; default 1. */
  readonly version?: ChunkVersion;
}

/** What became of them. */
export type PackOutcome =
  | { readonly kind: "packed"; readonly key: Uint8Array; readonly value: Uint8Array }
  /** It is better left in several chunks: it has too many samples, or its names and labels are too long for one. */
  | { readonly kind: "left" }
  /** What could not be read must not be deleted. */
  | { readonly kind: "damaged"; readonly reason: string };

/** Packing takes up to 40 bytes a sample, so this is a quarter of the heap at most. */
const heapBytesPerSample = 160;

/** Folds the chunks of a partition into one (R4), as small as it gets. */
export function pack(
  { partition, records, version = 1 }: PackRequest,
  samplesMax: number = getHeapStatistics().heap_size_limit / heapBytesPerSample,
): PackOutcome {
  const parts = new Map<string, ColumnRuns>();
  let samples = 0;
  let damage: string | undefined;
  for (const [key, value] of recordsOf(records)) {
    const stored = storedChunk(key, value, (reason) => {
      damage = reason;
    });
    if (stored === undefined) return { kind: "damaged", reason: damage ?? "a chunk is damaged" };
    samples += stored.chunk.samples;
    if (samples > samplesMax) return { kind: "left" };
    for (const column of stored.chunk.columns()) {
      const seriesId = seriesKey(column.series);
      if (!parts.has(seriesId)) parts.set(seriesId, new ColumnRuns(column.series));
      parts.get(seriesId)!.add(column);
    }
  }
  const columns = [...parts.keys()].sort().map((seriesId) => {
    const column = parts.get(seriesId)!.merge();
    parts.delete(seriesId);
    return column;
  });
  let chunk: EncodedChunk;
  try {
    chunk = encodeChunk(columns, { effort: "small", version });
  } catch (error) {
    if (error instanceof RangeError) return { kind: "left" };
    throw error;
  }
  const key = chunkKey({ ...partition, idHigh: chunk.idHigh, idLow: chunk.idLow }, space.chunk);
  return { kind: "packed", key, value: sealed(key, chunk.joined) };
}
