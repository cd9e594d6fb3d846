import { assertOptionNames } from "@mon/base/internal";
import type { CompleteStore, Expiry } from "@mon/store/internal";
import {
  type ChunkMaker,
  EngineStore,
  type LevelStoreLogger,
  type LevelStoreOptions,
  resolveOptions,
} from "@mon/store-engine/internal";
import { StoreDirectory } from "./store-directory.ts";

/** Collaborators and options of a level store. */
export interface LevelStoreDeps {
  /** The data directory. It is created if necessary, but its parent must exist. Only one process may have it open. */
  readonly directory: string;
  /** The clock, in milliseconds since the Unix epoch. It dates commits and metadata, never samples. */
  readonly now: () => number;
  readonly logger?: LevelStoreLogger;
  /**
   * Waits before the directory is reopened, or a flush is repeated, after a failure, and between the pieces of a verification;
   * rejects when the signal aborts. By default a timer that does not keep the process alive.
   */
  readonly wait?: (ms: number, signal: AbortSignal) => Promise<void>;
  /** The worker threads, for stores that share them; by default the store starts and ends its own. */
  readonly maker?: ChunkMaker;
  /** How long samples are kept, in milliseconds. A segment spans at most a tenth of it. By default a segment spans a day. */
  readonly retentionMs?: () => number;
  /**
   * Returns the current expiry, if some series are kept for less time than others. It is called often, and should return the same object
   * until the expiry's id changes. Reads of segments follow it at once. `trim` applies it to the journal and to the lists of series, and
   * `pack` frees the space.
   */
  readonly expiry?: () => Expiry | undefined;
  /**
   * Whether the store keeps enough disk space to open, trim and delete on a full disk. It then refuses writes a little earlier, and
   * holds up to 256 MiB in a file once the disk has less than about 4 GiB free. Default false.
   */
  readonly keepsReserve?: boolean;
  readonly options?: LevelStoreOptions;
}

const depNames: readonly (keyof LevelStoreDeps)[] = [
  "directory",
  "now",
  "logger",
  "wait",
  "maker",
  "retentionMs",
  "expiry",
  "keepsReserve",
  "options",
];

/**
 * A `MetricStore` in a directory, for one machine: what is written goes to a journal, in group-committed, synced
 * records, and from there to segment files, which are sorted by series. Everything has a checksum and a sequence number, so that what is lost or
 * damaged is noticed (R12).
 *
 * If the disk fails or is full, writes return `retry` and reads continue. The store reopens the directory with back-off until
 * it is writable again.
 */
export class LevelStore extends EngineStore implements CompleteStore {
  readonly kind = "level";
  readonly durability = "fsync";

  /**
   * @throws {TypeError} when an option is unknown or misplaced
   * @throws {RangeError} when an option is out of range
   */
  constructor(deps: LevelStoreDeps) {
    assertOptionNames("LevelStore", deps, depNames);
    assertOptionNames("LevelStore.options", deps.options ?? {}, Object.keys(resolveOptions()));
    const { directory, now, logger, keepsReserve = false } = deps;
    super(
      deps,
      new StoreDirectory({ directory, now, logger, keepsReserve, options: resolveOptions(deps.options) }),
    );
  }
}
