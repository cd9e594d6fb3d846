import { type Kind, type Partition, type Series, type SeriesColumn, StoreError, seriesKey } from "@mon/store";
import { hostHash, isKeyBefore, mergeColumns } from "@mon/store/internal";
import { parseChunkKey } from "../chunks/chunk-key.ts";
import { type JoinedRecords, recordsOf } from "../chunks/joined-records.ts";
import { storedChunk } from "../chunks/stored-chunk.ts";
import type { SegmentBuilder } from "../segments/segment-builder.ts";

/** A record that cannot be read, with its index among all. */
export interface DamagedInput {
  readonly index: number;
  readonly reason: string;
}

interface ChunkRecord {
  readonly index: number;
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** Stands for the series of a column that waits for the others of that series. */
const withoutLabels = (kind: Kind): Series => ({ name: "", labels: [], kind });

/** Adds chunks, which are in the order of their keys, to a builder. @returns those that it has skipped */
export function convertChunks(builder: SegmentBuilder, records: JoinedRecords): DamagedInput[] {
  const damaged: DamagedInput[] = [];
  let partition: Partition | undefined;
  let own: ChunkRecord[] = [];
  for (const [index, [key, value]] of [...recordsOf(records)].entries()) {
    const next = parseChunkKey(key) ?? partition;
    if (next?.hostId !== partition?.hostId || next?.blockStartMs !== partition?.blockStartMs) {
      addPartition(builder, own, damaged);
      [partition, own] = [next, []];
    }
    own.push({ index, key, value });
  }
  addPartition(builder, own, damaged);
  return damaged.sort((a, b) => a.index - b.index);
}

/**
 * Adds each series once, with the samples of all chunks folded. The decoded columns of a large host would take hundreds of megabytes,
 * so a column is kept only until the last chunk that has its series.
 */
function addPartition(
  builder: SegmentBuilder,
  records: readonly ChunkRecord[],
  damaged: DamagedInput[],
): void {
  const { ordered, counts } =
    records.length > 1 ? surveyOf(records) : { ordered: records, counts: undefined };
  const waiting = new Map<number, { shape: number; target: number; columns: SeriesColumn[] }>();
  const add = (shape: number, target: number, columns: readonly SeriesColumn[]): void => {
    const column = columns.length === 1 ? columns[0]! : mergeColumns(columns).column;
    builder.add(shape, target, column.series.kind, column);
  };
  for (const { index, key, value } of ordered) {
    const stored = storedChunk(key, value, (reason) => damaged.push({ index, reason }));
    if (stored === undefined) continue;
    const { hostId } = stored.partition;
    let columns: SeriesColumn[];
    try {
      columns = [...stored.chunk.columns()];
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      damaged.push({ index, reason: `a chunk of ${hostId}: ${error.message}` });
      continue;
    }
    for (const column of columns) {
      const { series } = column;
      const target = builder.targets.numberOf(hostId, series.labels);
      const shape = builder.shapes.numberOf(series);
      const place = target * 2 ** 26 + shape;
      const known = waiting.get(place) ?? { shape, target, columns: [] };
      known.columns = known.columns.concat({ ...column, series: withoutLabels(series.kind) });
      if (counts === undefined || count(counts, series, -1) > 0) waiting.set(place, known);
      else {
        waiting.delete(place);
        add(shape, target, known.columns);
      }
    }
  }
  // These are left by a single chunk, by a damaged one, or by a collision of hashes.
  for (const { shape, target, columns } of waiting.values()) add(shape, target, columns);
}

/** Counts the columns of each series, and puts chunks with the same series next to each other. */
function surveyOf(records: readonly ChunkRecord[]): { ordered: ChunkRecord[]; counts: Map<number, number> } {
  const counts = new Map<number, number>();
  const firsts = records.map((record) => {
    const all = storedChunk(record.key, record.value, () => {})?.chunk.series ?? [];
    for (const series of all) count(counts, series, 1);
    return { record, first: all[0] ?? withoutLabels(0) };
  });
  firsts.sort((a, b) => (isKeyBefore(a.first, b.first) ? -1 : 1));
  return { ordered: firsts.map(({ record }) => record), counts };
}

/** Changes the count of a series, and of any other with the same hash. @returns the new count */
function count(counts: Map<number, number>, series: Series, change: number): number {
  const hash = hostHash(seriesKey(series)) >> 1;
  const changed = (counts.get(hash) ?? 0) + change;
  counts.set(hash, changed);
  return changed;
}
