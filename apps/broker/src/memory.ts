import { getHeapStatistics } from "node:v8";
import type { BrokerConfig, LoadedConfig } from "@mon/config";
import { scrapeBytesMax } from "@mon/store-node";
import { layoutBytesMax } from "./intake-options.ts";

/** By default, each cache or buffer gets at most the memory limit divided by this number. */
const shares = {
  "intake.dedupBytesMax": 64,
  "store.level.generationBytes": 64,
  "store.level.cacheBytes": 32,
  "store.level.writeBufferBytes": 128,
  "query.cacheBytesMax": 64,
  "query.memoryBytesMax": 4,
} as const;

/** The keys whose defaults {@link fitToMemory} lowers. */
export const fittedKeys: readonly string[] = [...Object.keys(shares), "query.workersMax"];

const MiB = 1024 * 1024;
/** By default, there is at most one query worker for this much memory, because each has its own heap and caches. */
const bytesPerWorker = 1024 * MiB;

/**
 * Returns the configuration with the default sizes of caches and buffers scaled down to fit a memory limit. With 4 GiB or more,
 * only the number of query workers changes. Keys that are set explicitly are never changed.
 */
export function fitToMemory(
  { config, settings }: Pick<LoadedConfig<BrokerConfig>, "config" | "settings">,
  limitBytes: number,
  heapBytes: number = getHeapStatistics().heap_size_limit,
): BrokerConfig {
  // The heap has half of the memory, unless a flag has made it smaller.
  const usableBytes = Math.min(limitBytes, 2 * heapBytes);
  const fitted = (path: keyof typeof shares, bytes: number): number =>
    settings.get(path)?.origin === "default"
      ? Math.min(bytes, Math.max(MiB, Math.floor(usableBytes / shares[path])))
      : bytes;
  const { intake, query, store } = config;
  const { memoryBytesMax = limitBytes, workersMax = 0 } = query;
  const { level } = store;
  return {
    ...config,
    intake: { ...intake, dedupBytesMax: fitted("intake.dedupBytesMax", intake.dedupBytesMax) },
    query: {
      ...query,
      cacheBytesMax: fitted("query.cacheBytesMax", query.cacheBytesMax),
      memoryBytesMax: fitted("query.memoryBytesMax", memoryBytesMax),
      workersMax:
        settings.get("query.workersMax")?.origin === "default"
          ? Math.min(workersMax, Math.floor(limitBytes / bytesPerWorker))
          : workersMax,
    },
    store: {
      ...store,
      level: {
        ...level,
        generationBytes: fitted("store.level.generationBytes", level.generationBytes),
        cacheBytes: fitted("store.level.cacheBytes", level.cacheBytes),
        writeBufferBytes: fitted("store.level.writeBufferBytes", level.writeBufferBytes),
      },
    },
  };
}

/** The store holds up to three generations in memory: one being written, one being flushed, and one still in use by readers. */
const generationsMax = 3;
/** Memory used per byte of reports in a generation, including the output of its flush. Its index counts towards its size. */
const generationFactor = 1.4;

/** The memory of the caches of segments, per byte of `cacheBytes`. */
const segmentCacheFactor = 1.5;
/** Each of the intake's three readers has a layout cache, and they share dictionaries of twice that size. */
const layoutCacheFactor = 5;

/**
 * Returns an upper bound on the memory of the main thread's heap, the caches and the buffers. It excludes
 * {@link queryMemoryBoundsBytes}, the threads that flush and merge, the journals of other brokers in Redis, and the program's code.
 *
 * @param inFlightBytesMax - the limit on bytes of reports that are accepted but not stored yet
 */
export function memoryBoundsBytes({ intake, query, store }: BrokerConfig, inFlightBytesMax: number): number {
  const { generationBytes, cacheBytes, writeBufferBytes } = store.level;
  const ofLevelDb = store.kind === "level" ? cacheBytes + 2 * writeBufferBytes : 0;
  const ofStore = hasEngine(store)
    ? generationsMax * (generationFactor * generationBytes + scrapeBytesMax()) +
      segmentCacheFactor * cacheBytes +
      ofLevelDb
    : 0;
  const ofIntake = inFlightBytesMax + intake.dedupBytesMax + layoutCacheFactor * layoutBytesMax();
  return Math.round(getHeapStatistics().heap_size_limit + ofIntake + ofStore + query.cacheBytesMax);
}

/** The memory of a query worker without its caches: its code and its young generation. */
const workerBytes = 80 * MiB;
/** A worker's caches of indexes and blocks, per byte of `cacheBytes`. */
const workerCacheFactor = 1.5;

/**
 * Returns an upper bound on the memory of running queries and of their workers.
 *
 * @param workersMax - the number of workers that queries may use; unless it is 0, rules have one more
 */
export function queryMemoryBoundsBytes({ query, store }: BrokerConfig, workersMax: number): number {
  const cacheBytes = hasEngine(store) ? workerCacheFactor * store.level.cacheBytes : 0;
  const workers = workersMax === 0 ? 0 : workersMax + 1;
  return Math.round((query.memoryBytesMax ?? 0) + workers * (workerBytes + cacheBytes));
}

function hasEngine({ kind, redis }: BrokerConfig["store"]): boolean {
  return kind === "level" || (kind === "redis" && redis.layout === "packed");
}
