import { Chunk } from "../chunk/chunk.ts";
import { encodeChunk } from "../chunk/encode-chunk.ts";
import { chunksOfFragments } from "../chunk/export-chunks.ts";
import { cutSamples } from "../deletion/cut-samples.ts";
import { DeletionFilter } from "../deletion/deletion-filter.ts";
import { allTime } from "../sample/time-range.ts";
import type { Deletion } from "../store.ts";
import type { BackupRecord } from "./record.ts";

/** The samples of a backup that are older than a timestamp, and that none of some deletes removes. */
export interface Excerpt {
  readonly beforeMs: number;
  readonly deletes: readonly Deletion[];
}

/**
 * Yields the records of a backup that has only an excerpt of the samples, and the metadata of the hosts that ended within it. It has no
 * documents and tracks no losses, so restoring it neither ends a loss nor records one.
 *
 * @throws {StoreError} STORE_MATCHER_INVALID
 */
export async function* excerptRecords(
  records: AsyncIterable<BackupRecord>,
  { beforeMs, deletes }: Excerpt,
): AsyncGenerator<BackupRecord> {
  const later: Deletion = { selectors: [[]], range: { ...allTime, startMs: beforeMs } };
  const filters = [later, ...deletes].map((deletion) => new DeletionFilter(deletion));
  const hostIds = new Set<string>();
  for await (const record of records) {
    if (record.kind === "header")
      yield { kind: "header", header: { ...record.header, documents: undefined } };
    else if (record.kind === "end") yield { kind: "end", losses: undefined };
    else if (record.kind === "hosts") {
      const hosts = record.hosts.filter(
        ({ hostId, lastSeenMs }) => hostIds.has(hostId) && lastSeenMs < beforeMs,
      );
      if (hosts.length > 0) yield { kind: "hosts", hosts };
    } else if (
      (record.kind === "chunk" || record.kind === "fragments") &&
      record.partition.blockStartMs < beforeMs
    ) {
      const { partition } = record;
      const chunks = record.kind === "chunk" ? [record.bytes] : chunksOfFragments(record.fragments);
      for await (const whole of chunks) {
        const bytes = restOf(partition.hostId, whole, filters);
        if (bytes === undefined) continue;
        hostIds.add(partition.hostId);
        yield { kind: "chunk", partition, bytes, chunk: Chunk.parseLazily(bytes) };
      }
    }
  }
}

/** Returns what the filters leave of a chunk, or undefined if that is nothing. */
function restOf(
  hostId: string,
  bytes: Uint8Array,
  filters: readonly DeletionFilter[],
): Uint8Array | undefined {
  const chunk = Chunk.parseLazily(bytes);
  const inRange = filters.filter(({ range }) => range.startMs <= chunk.endMs && range.endMs >= chunk.startMs);
  const cutsOfSeries = chunk.series.map((series) =>
    inRange.filter((filter) => filter.matches(hostId, series)),
  );
  if (cutsOfSeries.every((cuts) => cuts.length === 0)) return bytes;
  const columns = cutsOfSeries
    .map((cuts, index) => cuts.reduce((column, { range }) => cutSamples(column, range), chunk.column(index)))
    .filter(({ values }) => values.length > 0);
  return columns.length === 0 ? undefined : encodeChunk(columns).joined;
}
