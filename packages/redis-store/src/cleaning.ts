/** Options of a clean. */
export interface CleanOptions {
  /** Makes it a dry run, which counts what it would do and changes nothing. */
  readonly isDry?: boolean;
  /** Runs MEMORY PURGE on each server at the end, which returns free memory to the operating system. */
  readonly purgesMemory?: boolean;
  /** Called after every step. */
  readonly onProgress?: (progress: CleanResult) => void;
  /** Aborts the clean, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal;
}

/** What a clean did, or what a dry run would have done. */
export interface CleanResult {
  /** The number of keys examined. */
  readonly keys: number;
  /** The number of keys that the servers had at the start, including those of other applications. */
  readonly keysTotal: number;
  /** The number of keys removed because they were past retention or orphaned. */
  readonly keysRemoved: number;
  /** The number of keys whose expiry was set, because it was missing or did not match the current retention. */
  readonly expiriesSet: number;
  /** The number of blocks removed from indexes. */
  readonly blocksRemoved: number;
  readonly seriesRemoved: number;
  readonly hostsRemoved: number;
  /** The number of hosts that had data but were missing from the registry, or had lost their series. */
  readonly hostsFound: number;
  /** The number of blocks that had data but were missing from the indexes. */
  readonly blocksFound?: number;
}
