import { getHeapStatistics } from "node:v8";
import type { BrokerConfig, LoadedConfig } from "@mon/config";
import { scrapeBytesMax } from "@mon/store-node";
import { layoutBytesMax } from "./intake-options.ts";

/** The largest share of the memory that a cache or buffer gets by default, as its inverse. */
const shares = {
  "intake.dedupBytesMax": 64,
  "store.level.generationBytes": 64,
  "store.level.cacheBytes": 32,
  "store.level.writeBufferBytes": 128,
  "query.cacheBytesMax": 64,
} as const;

/** The keys whose defaults {@link fitToMemory} lowers. */
export const fittedKeys: readonly string[] = Object.keys(shares);

const MiB = 1024 * 1024;

/**
 * The configuration with smaller caches and buffers where the process may have little memory: from 4 GiB on all have their
 * defaults. Keys that are set stay as they are.
 */
export function fitToMemory(
  { config, settings }: Pick<LoadedConfig<BrokerConfig>, "config" | "settings">,
  limitBytes: number,
): BrokerConfig {
  const fitted = (path: keyof typeof shares, bytes: number): number =>
    settings.get(path)?.origin === "default"
      ? Math.min(bytes, Math.max(MiB, Math.floor(limitBytes / shares[path])))
      : bytes;
  const { intake, query, store } = config;
  const { level } = store;
  return {
    ...config,
    intake: { ...intake, dedupBytesMax: fitted("intake.dedupBytesMax", intake.dedupBytesMax) },
    query: { ...query, cacheBytesMax: fitted("query.cacheBytesMax", query.cacheBytesMax) },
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

/** Generations in memory: one that is written to, one that is flushed, and one that readers still have. */
const generationsMax = 3;
/** What a byte of reports takes in memory, with the lists of where they stand, and what a flush makes of them. */
const generationFactor = 1.4;

/** The caches of segments take one and a half times as much as LevelDB's, and come on top of it. */
const segmentCacheFactor = 2.5;

/**
 * What the JavaScript heap of the main thread, caches and buffers take together at most. The threads that flush and merge, and
 * the program itself, come on top.
 *
 * @param inFlightBytesMax - of reports that are not stored yet
 */
export function memoryBoundsBytes({ intake, query, store }: BrokerConfig, inFlightBytesMax: number): number {
  const { generationBytes, cacheBytes, writeBufferBytes } = store.level;
  const ofStore =
    store.kind === "level"
      ? generationsMax * (generationFactor * generationBytes + scrapeBytesMax()) +
        segmentCacheFactor * cacheBytes +
        2 * writeBufferBytes
      : 0;
  const ofIntake = inFlightBytesMax + intake.dedupBytesMax + 3 * layoutBytesMax();
  return Math.round(getHeapStatistics().heap_size_limit + ofIntake + ofStore + query.cacheBytesMax);
}
