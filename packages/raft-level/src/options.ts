import { assertOptionNames } from "@mon/raft/internal";

/** Limits of the storage. All sizes in bytes. */
export interface LevelStorageOptions {
  /**
   * Maximum size of an entry's `data`. Default 16 MiB. Appending a larger entry fails with RAFT_PROPOSAL_TOO_LARGE, which
   * keeps a bug from filling the disk. It must be at least the node's own `maxEntryBytes`.
   */
  readonly maxEntryBytes?: number;
  /**
   * Number of snapshots to keep. Default 3. An older snapshot is useful only if the newest is corrupt and the log still
   * reaches back to it.
   */
  readonly maxSnapshots?: number;
  /**
   * Size of LevelDB's write-ahead log and memtable. Default 16 MiB. Up to two memtables are in memory, and opening replays
   * their logs. Low values cause frequent table writes.
   */
  readonly writeBufferBytes?: number;
  /** Size of LevelDB's block cache. Default 4 MiB, which is enough because entries are read rarely and sequentially. */
  readonly cacheBytes?: number;
  /** Size of each LevelDB table file. Default 4 MiB. */
  readonly tableFileBytes?: number;
}

const MiB = 1024 * 1024;

/** The defaults. */
const defaults: Readonly<Required<LevelStorageOptions>> = Object.freeze({
  maxEntryBytes: 16 * MiB,
  maxSnapshots: 3,
  writeBufferBytes: 16 * MiB,
  cacheBytes: 4 * MiB,
  tableFileBytes: 4 * MiB,
});

const ranges: Readonly<Record<keyof LevelStorageOptions, readonly [number, number]>> = {
  maxEntryBytes: [1, 256 * MiB],
  maxSnapshots: [1, 1_000],
  writeBufferBytes: [64 * 1024, 256 * MiB],
  cacheBytes: [0, 1024 * MiB],
  tableFileBytes: [MiB, 64 * MiB],
};

/** Fills in the defaults. @throws {RangeError} with the option that is out of range, and its value */
export function resolveOptions(options: LevelStorageOptions = {}): Required<LevelStorageOptions> {
  assertOptionNames("LevelStorage", options, Object.keys(defaults));
  const resolved = { ...defaults, ...options };
  for (const [name, [min, max]] of Object.entries(ranges)) {
    // The cast restores the key type that Object.entries loses.
    const value = resolved[name as keyof typeof ranges];
    if (Number.isInteger(value) && value >= min && value <= max) continue;
    throw new RangeError(`expected ${name} to be an integer from ${min} to ${max}, got ${value}`);
  }
  return resolved;
}
