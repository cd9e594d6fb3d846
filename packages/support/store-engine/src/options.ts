/** The options of a level store. All sizes are in bytes. */
export interface LevelStoreOptions {
  /**
   * The size at which the journal is flushed. Default 32 MiB. The journal is also held in memory, up to twice this size during
   * a flush, and is replayed on opening. Low values make many small segments.
   */
  readonly generationBytes?: number;
  /**
   * The age at which the journal is flushed regardless of its size. Default 30 minutes. Writes and `pack` check it. Low values
   * make many small segments.
   */
  readonly generationAgeMs?: number;
  /** The size at which a journal record or a LevelDB batch is closed. Default 1 MiB. */
  readonly maxBatchBytes?: number;
  /**
   * The maximum size of the reports that wait for a sync. Default 16 MiB. Above it, a write stores nothing and returns `retry`.
   * If it is too low, a single slow sync makes writes fail.
   */
  readonly maxQueuedBytes?: number;
  /** The number of active series above which a host's new series are refused. Default 50,000. It bounds a host's memory. */
  readonly maxSeriesPerHost?: number;
  /** The corresponding limit for series with a label `instance`. Default 1,000,000. */
  readonly maxSeriesPerSource?: number;
  /**
   * How long a host's state stays in memory after its last report. Default 1 hour; `pack` checks it. An evicted host takes a
   * few hundred bytes, and is read from disk when it reports or is queried, so low values slow down hosts that report rarely.
   * It is capped at six minutes while hosts take more than a quarter of `hostBytesMax`.
   */
  readonly hostIdleMs?: number;
  /**
   * The approximate memory limit for the state of hosts. Default 1 GiB. A host takes about 1 KiB, and each series of its own 300 to 700 bytes.
   * At the limit, hosts are evicted unless they report regularly. When those fill it, samples of new series are refused.
   * The store also admits only one host, evicted or not, for each 400 bytes of this limit, but at least 167,000.
   */
  readonly hostBytesMax?: number;
  /**
   * How long a series stays in memory after its stale marker. Default 15 minutes. It then retires, and is found through the
   * segments. With less than the look-back of instant queries, these read segments too.
   */
  readonly retireStaleMs?: number;
  /** The same for a series that ends without a stale marker. Default 4 hours. With less, active series escape the series limit. */
  readonly retireSilentMs?: number;
  /** The number of series that must be old enough before any of a host retire. Default 64. */
  readonly retireSeriesMin?: number;
  /** The maximum number of samples in one slice of a read, unless one timestamp has more. Default 200,000. */
  readonly maxSliceSamples?: number;
  /** The size of LevelDB's log and memtable. Default 16 MiB. Up to two memtables are in memory, and opening replays one log. */
  readonly writeBufferBytes?: number;
  /** The size of LevelDB's block cache. Default 16 MiB. Segments use the same amount for indexes, and half of it for blocks. */
  readonly cacheBytes?: number;
  /**
   * A segment with more distinct label sets than this, not counting the labels that name a host, gets an index of labels. Default
   * 4,096. Queries test each label set of a smaller segment.
   */
  readonly unindexedShapesMax?: number;
  /** The size of LevelDB's table files. Default 4 MiB. */
  readonly tableFileBytes?: number;
  /**
   * How many bytes of unconverted chunks opening verifies, in addition to everything that it reads. Default 64 MiB. `verify`
   * checks the rest. Each 64 MiB add about 0.1 s to opening.
   */
  readonly openCheckBytes?: number;
  /**
   * Whether LevelDB compresses table blocks with Snappy. Default false. Compression makes series, last values and metadata
   * smaller, and costs CPU time in each compaction. It does not apply to segments.
   */
  readonly compression?: boolean;
  /** The first delay before the directory is reopened after a failure. Default 250 ms. It doubles with each attempt. */
  readonly reopenDelayMsMin?: number;
  /**
   * The longest delay before the directory is reopened. Default 5 s. Reopening takes time too, so with a higher value writes
   * may be refused for more than ten seconds after a full disk has room again.
   */
  readonly reopenDelayMsMax?: number;
}

const MiB = 1024 * 1024;

/** The default options. */
export const defaults: Readonly<Required<LevelStoreOptions>> = Object.freeze({
  generationBytes: 32 * MiB,
  generationAgeMs: 1_800_000,
  maxBatchBytes: MiB,
  maxQueuedBytes: 16 * MiB,
  maxSeriesPerHost: 50_000,
  maxSeriesPerSource: 1_000_000,
  hostIdleMs: 3_600_000,
  hostBytesMax: 1_024 * MiB,
  retireStaleMs: 900_000,
  retireSilentMs: 14_400_000,
  retireSeriesMin: 64,
  maxSliceSamples: 200_000,
  writeBufferBytes: 16 * MiB,
  cacheBytes: 16 * MiB,
  unindexedShapesMax: 4_096,
  tableFileBytes: 4 * MiB,
  openCheckBytes: 64 * MiB,
  compression: false,
  reopenDelayMsMin: 250,
  reopenDelayMsMax: 5_000,
});

const ranges: Readonly<Record<Exclude<keyof LevelStoreOptions, "compression">, readonly [number, number]>> = {
  generationBytes: [1, 256 * MiB],
  generationAgeMs: [1, 86_400_000],
  maxBatchBytes: [1, 64 * MiB],
  maxQueuedBytes: [1, 1024 * MiB],
  maxSeriesPerHost: [1, 10_000_000],
  maxSeriesPerSource: [1, 10_000_000],
  hostIdleMs: [1, Number.MAX_SAFE_INTEGER],
  hostBytesMax: [1, Number.MAX_SAFE_INTEGER],
  retireStaleMs: [0, Number.MAX_SAFE_INTEGER],
  retireSilentMs: [0, Number.MAX_SAFE_INTEGER],
  retireSeriesMin: [1, Number.MAX_SAFE_INTEGER],
  maxSliceSamples: [1, 10_000_000],
  writeBufferBytes: [64 * 1024, 32 * MiB],
  cacheBytes: [0, 1024 * MiB],
  unindexedShapesMax: [0, Number.MAX_SAFE_INTEGER],
  tableFileBytes: [MiB, 64 * MiB],
  openCheckBytes: [0, Number.MAX_SAFE_INTEGER],
  reopenDelayMsMin: [1, 60_000],
  reopenDelayMsMax: [1, 600_000],
};

/** Fills in the defaults. @throws {RangeError} naming the option that is out of range, with the value it got */
export function resolveOptions(options: LevelStoreOptions = {}): Required<LevelStoreOptions> {
  const resolved = { ...defaults, ...options };
  for (const [name, [min, max]] of Object.entries(ranges)) {
    // Object.entries forgets that the names are those of `ranges`.
    const value = resolved[name as keyof typeof ranges];
    if (Number.isInteger(value) && value >= min && value <= max) continue;
    throw new RangeError(`expected ${name} to be an integer from ${min} to ${max}, got ${value}`);
  }
  return resolved;
}
