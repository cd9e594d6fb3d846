import { StoreError } from "../errors.ts";
import type { Fragment } from "../fragment/fragment.ts";
import { ColumnBuilder, type SeriesColumn } from "../read/columns.ts";
import type { ExportedChunk, Partition } from "../store.ts";
import { encodeChunk } from "./encode-chunk.ts";

/** The size at which an exported chunk is full. Making or reading it then takes some milliseconds. */
const chunkMax = { samples: 262_144, series: 2_048 } as const;

/** Implements `exportChunks` for any store, by encoding the fragments that it exports. */
export async function* chunksOfPartitions(
  store: { exportPartition(partition: Partition): AsyncIterable<Fragment> },
  partitions: readonly Partition[],
): AsyncGenerator<ExportedChunk> {
  for (const partition of partitions)
    yield* withDamage(partition, () => chunksOfFragments(store.exportPartition(partition)));
}

/** Yields the chunks of a partition, and turns a final `STORE_CORRUPT` into an entry. */
export async function* withDamage(
  partition: Partition,
  chunks: () => AsyncIterable<Uint8Array>,
): AsyncGenerator<ExportedChunk> {
  try {
    for await (const bytes of chunks()) yield { partition, bytes };
  } catch (error) {
    if (!(error instanceof StoreError && error.code === "STORE_CORRUPT")) throw error;
    yield { partition, damage: error.message };
  }
}

/** Encodes fragments of one host, which are in time order. If their source fails, the earlier ones are still yielded. */
export async function* chunksOfFragments(
  fragments: AsyncIterable<Fragment> | Iterable<Fragment>,
): AsyncGenerator<Uint8Array> {
  const builder = new ColumnBuilder(() => true);
  const take = function* (): Generator<Uint8Array> {
    builder.samples = 0;
    for (const columns of splitForChunks(builder.take())) yield encodeChunk(columns).joined;
  };
  try {
    for await (const { timestampMs, bytes } of fragments) {
      builder.add(timestampMs, bytes);
      if (builder.samples >= chunkMax.samples) yield* take();
    }
  } catch (error) {
    yield* take();
    throw error;
  }
  yield* take();
}

/** Splits columns into lists of the size of one chunk. */
export function* splitForChunks<Column extends Pick<SeriesColumn, "timestampsMs">>(
  columns: Iterable<Column>,
): Generator<Column[]> {
  let list: Column[] = [];
  let samples = 0;
  for (const column of columns) {
    samples += column.timestampsMs.length;
    if (list.push(column) < chunkMax.series && samples < chunkMax.samples) continue;
    yield list;
    list = [];
    samples = 0;
  }
  if (list.length > 0) yield list;
}
