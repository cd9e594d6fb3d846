import type { StoreStats } from "@mon/store";
import { allChunks } from "./chunks/chunk-key.ts";
import type { Contents } from "./contents.ts";
import type { StoreDirectory } from "./store-directory.ts";

/** Statistics of a level store. */
export interface LevelStoreStats extends StoreStats {
  /** Bytes of reports in memory, which are in the journal and not flushed yet. */
  readonly headBytes: number;
  /** The number of generations in memory: 1, or more during a flush. */
  readonly generations: number;
  /** The number of hosts that are not evicted. */
  readonly hostsInMemory: number;
}

/** @param conflicts - the timestamps at which reads have found samples that disagree */
export async function statsOf(directory: StoreDirectory, conflicts: number): Promise<LevelStoreStats> {
  await directory.reserve?.check();
  const { contents, damage, size } = directory;
  const flushFailure = contents?.flushFailure;
  const unavailable = directory.refusal ?? (contents?.writer.isFull ? flushFailure : undefined);
  return {
    hosts: contents?.catalogue.hosts ?? 0,
    series: contents?.catalogue.series ?? 0,
    seriesOverLimit: contents?.catalogue.seriesOverLimit ?? 0,
    bytes: await size.bytes(),
    conflicts,
    damage,
    headBytes: contents?.journal.head.bytes ?? 0,
    generations: contents?.journal.head.generations.length ?? 0,
    hostsInMemory: contents?.catalogue.hostsInMemory ?? 0,
    ...(contents && (await segmentStatsOf(contents))),
    ...(unavailable !== undefined && { unavailable }),
    ...(flushFailure !== undefined && { flushFailure }),
  };
}

async function segmentStatsOf(contents: Contents): Promise<Pick<LevelStoreStats, "segments" | "warnings">> {
  const { database, merger, segments, upgrade } = contents;
  // The statistics must also be available while the directory is being reopened.
  const chunkBytes = merger.hasChunks ? await database.sizeOf(allChunks).catch(() => 0) : 0;
  const { backlog, convertedBytes, hasChunks, pause } = merger;
  return {
    segments: {
      directoryFormat: upgrade.format,
      count: segments.all.length,
      bytes: segments.all.reduce((sum, { info }) => sum + info.bytes, 0),
      backlog,
      isConverting: hasChunks && upgrade.isDone,
      chunkBytes,
      convertedBytes,
    },
    ...(pause !== undefined && { warnings: [pause] }),
  };
}
