import { latestWithin } from "@mon/base/node";
import type { StoreStats } from "@mon/store";
import { allChunks } from "./chunks/chunk-key.ts";
import type { Contents } from "./contents.ts";
import type { ContentsKeeper } from "./contents-keeper.ts";
import { formatVersion } from "./database/version.ts";

/** Statistics of a level store. */
export interface LevelStoreStats extends StoreStats {
  /** Bytes of reports in memory, which are in the journal and not flushed yet. */
  readonly headBytes: number;
  /** The number of generations in memory: 1, or more during a flush. */
  readonly generations: number;
  /** The number of hosts that are not evicted. */
  readonly hostsInMemory: number;
  /** The part of `series` that has ended and left memory. */
  readonly retiredSeries: number;
}

/** The statistics that need the disk. */
export interface DiskUsage {
  readonly bytes: number;
  readonly chunkBytes: number;
}

/** Health checks and alerts read the statistics, so they wait only this long for the disk. */
const diskWaitMs = 2_000;

/** Returns a function that checks the free space and measures the directory. While the disk hangs, it returns the previous sizes. */
export function diskUsageMeter(keeper: ContentsKeeper): () => Promise<DiskUsage | undefined> {
  return latestWithin(diskWaitMs, async () => {
    await keeper.reserve?.check();
    await keeper.contents?.peers?.catchUp().catch(() => {});
    const { contents, backend } = keeper;
    // The statistics must also be available while the directory is being reopened.
    const chunkBytes = contents?.merger.hasChunks
      ? await contents.database.sizeOf(allChunks).catch(() => 0)
      : 0;
    return { bytes: await backend.bytes(), chunkBytes };
  });
}

/** @param conflicts - the timestamps at which reads have found samples that disagree */
export function statsOf(
  keeper: ContentsKeeper,
  usage: DiskUsage | undefined,
  conflicts: number,
): LevelStoreStats {
  const { contents, damage } = keeper;
  const flushFailure = contents?.flushFailure;
  const unavailable = keeper.refusal ?? keeper.hang ?? (contents?.writer.isFull ? flushFailure : undefined);
  return {
    hosts: contents?.catalogue.hosts ?? 0,
    series: contents?.catalogue.series ?? 0,
    seriesOverLimit: contents?.catalogue.seriesOverLimit ?? 0,
    bytes: usage?.bytes ?? 0,
    conflicts,
    damage,
    headBytes: contents?.journal.head.bytes ?? 0,
    generations: contents?.journal.head.generations.length ?? 0,
    hostsInMemory: contents?.catalogue.hostsInMemory ?? 0,
    retiredSeries: [...(contents?.catalogue.retired.values() ?? [])].reduce(
      (sum, { count }) => sum + count,
      0,
    ),
    ...(contents && segmentStatsOf(contents, usage?.chunkBytes ?? 0)),
    ...(unavailable !== undefined && { unavailable }),
    ...(flushFailure !== undefined && { flushFailure }),
  };
}

function segmentStatsOf(
  contents: Contents,
  chunkBytes: number,
): Pick<LevelStoreStats, "segments" | "warnings"> {
  const { merger, segments } = contents;
  const { backlog, convertedBytes, hasChunks, pause } = merger;
  return {
    segments: {
      directoryFormat: formatVersion,
      count: segments.all.length,
      bytes: segments.all.reduce((sum, { info }) => sum + info.bytes, 0),
      backlog,
      isConverting: hasChunks,
      chunkBytes: hasChunks ? chunkBytes : 0,
      convertedBytes,
    },
    ...(pause !== undefined && { warnings: [pause] }),
  };
}
