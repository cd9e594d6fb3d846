import type { Chunk } from "../chunk/chunk.ts";
import { countDistinct } from "../chunk/time-sets.ts";
import { fragmentsOfColumns } from "../fragment/column-fragments.ts";
import { ColumnTables } from "../fragment/column-tables.ts";
import type { Fragment } from "../fragment/fragment.ts";
import type { Expiry } from "../retention/expiry.ts";
import type { Durability, MetricStore, Partition } from "../store.ts";
import { batchesOf } from "./batches.ts";
import type { Pieces } from "./byte-source.ts";
import type { HostDocument } from "./document.ts";
import { type ReadBackupOptions, readRecords } from "./read-records.ts";
import { isSamePartition } from "./record.ts";
import type { BackupHeader, BackupSummary } from "./summary.ts";

/** The methods of a store that a restore needs. */
export type RestoreTarget = Pick<
  MetricStore,
  "durability" | "importPartition" | "importsColumns" | "hosts" | "setMetadata"
>;

/** Options of {@link restoreBackup}. */
export interface RestoreBackupOptions extends ReadBackupOptions {
  /**
   * The retention cutoff, in milliseconds since the Unix epoch, by the clock that trims the store. Older data is skipped, so
   * that a restore does not bring back expired samples (R26).
   */
  readonly keepFromMs: number;
  /** Returns the cutoff for a host, if retention differs between hosts. By default `keepFromMs` applies to all. */
  readonly keepFromMsOf?: (hostId: string) => number;
  /** Also skips the samples that have expired by this, if retention differs between series. */
  readonly expiry?: Expiry | undefined;
  /** Reads and counts, and writes nothing. Default false. */
  readonly dryRun?: boolean;
  /** Aborts the restore with the signal's reason. */
  readonly signal?: AbortSignal;
}

/** The result of a restore. */
export interface RestoreResult extends Pick<BackupSummary, "losses" | "tracksLosses"> {
  readonly header: BackupHeader;
  /** Partitions of which at least one fragment was restored. */
  readonly partitions: number;
  /** Restored fragments, including those that the store already had. */
  readonly fragments: number;
  /** Fragments that were left out because they are past retention. */
  readonly fragmentsPastRetention: number;
  /** Hosts whose metadata was restored, including those that the store already had. */
  readonly hosts: number;
  /** Hosts whose metadata was left out because their newest timestamp is past retention. */
  readonly hostsPastRetention: number;
  /** Partitions that were partly unreadable when the backup was made. */
  readonly partitionsDamaged: number;
  /** Bytes of the backup. */
  readonly bytes: number;
  /** The durability of the restored data. */
  readonly durability: Durability;
}

/** The maximum number of concurrent imports. Concurrent imports share the store's group commits. */
const importsMax = 4;

/**
 * Restores a backup into an open store, which may be in use. Fragments are content-addressed, so the restore only adds those
 * that the store lacks. Likewise, it sets only the metadata keys that a host lacks. A restore can therefore be repeated, also
 * after an interruption, and never overwrites newer data. It holds a few frames in memory.
 *
 * Each frame is verified before it is written. If a later frame is damaged, the earlier ones stay stored. To check the whole
 * backup first, call `verifyBackup`.
 *
 * @throws {BackupError} if the input is not a backup, or is truncated or damaged
 * @throws {StoreError} what the store throws; the restore can be repeated
 */
export async function restoreBackup(
  store: RestoreTarget,
  pieces: Pieces,
  options: RestoreBackupOptions,
): Promise<RestoreResult> {
  const restore = new Restore(store, options);
  let summary: BackupSummary | undefined;
  try {
    for await (const record of readRecords(pieces, options)) {
      options.signal?.throwIfAborted();
      if (record.kind === "fragments") await restore.fragments(record.partition, record.fragments);
      else if (record.kind === "chunk") await restore.chunk(record.partition, record.chunk);
      else if (record.kind === "hosts") await restore.hosts(record.hosts);
      else if (record.kind === "end") summary = record.summary;
    }
    await restore.settled();
  } finally {
    await restore.ended();
  }
  const { header, bytes, partitionsDamaged, losses, tracksLosses } = summary!;
  return {
    header,
    bytes,
    partitionsDamaged,
    durability: store.durability,
    ...restore.counts,
    ...(losses && { losses }),
    ...(tracksLosses && { tracksLosses }),
  };
}

class Restore {
  readonly #store: RestoreTarget;
  readonly #keepFromMsOf: (hostId: string) => number;
  readonly #expiry: Expiry | undefined;
  readonly #isDry: boolean;
  readonly #signal: AbortSignal | undefined;
  readonly #tables = new ColumnTables();
  readonly #open = new Set<Promise<void>>();
  #failure: { readonly error: unknown } | undefined;
  #partition: Partition | undefined;
  #partitions = 0;
  #fragments = 0;
  #fragmentsPastRetention = 0;
  #hosts = 0;
  #hostsPastRetention = 0;

  constructor(store: RestoreTarget, options: RestoreBackupOptions) {
    const { keepFromMs, keepFromMsOf = () => keepFromMs, dryRun = false } = options;
    this.#store = store;
    this.#keepFromMsOf = keepFromMsOf;
    this.#expiry = options.expiry;
    this.#isDry = dryRun;
    this.#signal = options.signal;
  }

  get counts() {
    return {
      partitions: this.#partitions,
      fragments: this.#fragments,
      fragmentsPastRetention: this.#fragmentsPastRetention,
      hosts: this.#hosts,
      hostsPastRetention: this.#hostsPastRetention,
    };
  }

  /** Starts to import fragments, and resolves when another import may start. @throws the error of an earlier import */
  async fragments(partition: Partition, all: readonly Fragment[]): Promise<void> {
    const keepFromMs = this.#keepFromMsOf(partition.hostId);
    const expiry = this.#expiry;
    const recent = all.filter(({ timestampMs }) => timestampMs >= keepFromMs);
    const kept = expiry === undefined ? recent : recent.flatMap((fragment) => expiry.restOf(fragment) ?? []);
    this.#count(partition, all.length, kept.length);
    if (kept.length > 0 && !this.#isDry) await this.#import(partition, kept);
  }

  /** Like {@link fragments}. */
  async chunk(partition: Partition, chunk: Chunk): Promise<void> {
    const { hostId } = partition;
    const keepFromMs = this.#keepFromMsOf(hostId);
    const expiry = chunk.startMs < (this.#expiry?.newestCutoffMs ?? chunk.startMs) ? this.#expiry : undefined;
    const isWhole = expiry === undefined && chunk.startMs >= keepFromMs;
    const all = chunk.countTimestamps();
    if (chunk.endMs < keepFromMs) return this.#count(partition, all, 0);
    if (isWhole && this.#isDry) return this.#count(partition, all, all);
    const columns = chunk.series
      .map((series, index) => {
        const startMs = Math.max(keepFromMs, expiry?.cutoffOf(hostId, series) ?? keepFromMs);
        return chunk.column(index, { startMs, endMs: chunk.endMs });
      })
      .filter(({ values }) => values.length > 0);
    this.#count(
      partition,
      all,
      isWhole ? all : countDistinct(columns.map(({ timestampsMs }) => timestampsMs)),
    );
    if (this.#isDry) return;
    const fragments = this.#store.importsColumns
      ? this.#tables.fragmentsOf(hostId, columns)
      : fragmentsOfColumns(hostId, columns);
    for (const batch of batchesOf(fragments)) await this.#import(partition, batch);
  }

  #count(partition: Partition, all: number, kept: number): void {
    this.#fragmentsPastRetention += all - kept;
    if (kept === 0) return;
    this.#fragments += kept;
    if (!isSamePartition(this.#partition, partition)) this.#partitions++;
    this.#partition = partition;
  }

  async #import(partition: Partition, fragments: readonly Fragment[]): Promise<void> {
    this.#signal?.throwIfAborted();
    const importing: Promise<void> = this.#store.importPartition(partition, each(fragments)).then(
      () => void this.#open.delete(importing),
      (error: unknown) => {
        this.#open.delete(importing);
        this.#failure ??= { error };
      },
    );
    this.#open.add(importing);
    while (this.#open.size >= importsMax) await Promise.race(this.#open);
    this.#throwFailure();
  }

  async hosts(hosts: readonly HostDocument[]): Promise<void> {
    // Metadata alone makes a host appear in lists, so its samples are stored first.
    await this.settled();
    for (const { hostId, lastSeenMs, metadata } of hosts) {
      if (lastSeenMs > 0 && lastSeenMs < this.#keepFromMsOf(hostId)) {
        this.#hostsPastRetention++;
        continue;
      }
      this.#hosts++;
      if (!this.#isDry) await this.#complete(hostId, metadata);
    }
  }

  /** Resolves when everything so far is stored. @throws what an import threw */
  async settled(): Promise<void> {
    await this.ended();
    this.#throwFailure();
  }

  /** Resolves when no import is under way. */
  async ended(): Promise<void> {
    await Promise.all(this.#open);
  }

  /** Sets the metadata keys that the store lacks for a host. */
  async #complete(hostId: string, metadata: Readonly<Record<string, string>>): Promise<void> {
    const [first] = await this.#store.hosts({ prefix: hostId, limit: 1 });
    const known = first?.hostId === hostId ? first.metadata : undefined;
    const missing = Object.entries(metadata).filter(
      ([key]) => known === undefined || !Object.hasOwn(known, key),
    );
    if (known !== undefined && missing.length === 0) return;
    await this.#store.setMetadata(hostId, Object.fromEntries(missing));
  }

  #throwFailure(): void {
    if (this.#failure !== undefined) throw this.#failure.error;
  }
}

async function* each<T>(items: readonly T[]): AsyncGenerator<T> {
  yield* items;
}
