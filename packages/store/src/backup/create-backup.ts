import { Chunk } from "../chunk/chunk.ts";
import { chunksOfPartitions } from "../chunk/export-chunks.ts";
import { isUnlistedHost } from "../internal-hosts.ts";
import type { Loss } from "../loss/loss.ts";
import type { MetricStore, Partition } from "../store.ts";
import { lossMarker } from "./backup-losses.ts";
import type { HostDocument } from "./document.ts";
import { type EncodeOptions, encodeRecords } from "./encode-records.ts";
import { PartitionIndex } from "./partition-index.ts";
import type { BackupRecord, PartitionRecord } from "./record.ts";
import type { BackupCounts, BackupHeader } from "./summary.ts";

/** The methods of a store that a backup needs. */
export type BackupSource = Pick<
  MetricStore,
  "kind" | "partitions" | "exportPartition" | "exportChunks" | "hosts"
> & {
  /** As in `MetricStore`. A source that remembers ended losses also lists those that were found since `foundSinceMs`. */
  lossRecords?(foundSinceMs?: number): Promise<readonly Loss[]>;
};

/** Options of {@link createBackup}. */
export interface CreateBackupOptions
  extends Pick<BackupHeader, "createdAtMs" | "monVersion" | "documents">,
    EncodeOptions {
  readonly storeId?: string;
  readonly brokerId?: string;
}

/** The number of hosts whose metadata goes into one frame. */
const hostsPerFrame = 500;

/**
 * Yields a backup of a store frame by frame. A frame has at most about 1 MiB before compression, and only one is held in
 * memory. Some pieces are empty.
 *
 * The store stays in use. The backup contains every fragment whose write had resolved before the first piece was requested,
 * unless it is trimmed meanwhile. A fragment that is written during the backup is included completely or not at all. An
 * included fragment may be newer than an omitted one, which is harmless because fragments are independent.
 *
 * A partition that the store cannot read in full (`STORE_CORRUPT`) is backed up as far as it can be read and marked;
 * see {@link BackupCounts.partitionsDamaged}. The backup also lists the losses that the store has at its start or at its end.
 *
 * @throws {StoreError} any other error of the store; the bytes yielded so far are then not a valid backup
 */
export function createBackup(
  store: BackupSource,
  options: CreateBackupOptions,
): AsyncGenerator<Uint8Array, BackupCounts, void> {
  return encodeRecords(recordsAround(store, options, allChunks(store)), options);
}

export function headerOf({ kind }: BackupSource, options: CreateBackupOptions): BackupHeader {
  const { createdAtMs, monVersion, storeId = "", brokerId = "", documents } = options;
  return { createdAtMs, monVersion, storeKind: kind, storeId, brokerId, documents };
}

/** Adds the header, the losses and the hosts to the records of a store's samples. */
export async function* recordsAround(
  store: BackupSource,
  options: CreateBackupOptions,
  samples: AsyncIterable<BackupRecord | undefined>,
): AsyncGenerator<BackupRecord | undefined> {
  const lostBefore = await store.lossRecords?.();
  yield { kind: "header", header: headerOf(store, options) };
  yield* samples;
  // Reading may have revealed damage, and a repair may have ended a loss after its partitions were read.
  const lost = [...((await store.lossRecords?.(options.createdAtMs)) ?? []), ...(lostBefore ?? [])];
  const losses = [...new Map(lost.map((loss) => [loss.id, loss])).values()];
  for (const { reason } of losses) yield { kind: "damage", partition: lossMarker, reason };
  for await (const hosts of metadataOf(store)) yield { kind: "hosts", hosts };
  yield { kind: "end", losses: lostBefore && losses };
}

async function* allChunks(store: BackupSource): AsyncGenerator<PartitionRecord | undefined> {
  const index = new PartitionIndex();
  yield* index.fill(store.partitions());
  for (const dayMs of index.daysMs)
    for (const group of index.groupsOf(dayMs)) yield* chunkRecords(store, group);
}

export async function* chunkRecords(
  store: BackupSource,
  partitions: readonly Partition[],
): AsyncGenerator<PartitionRecord> {
  for await (const one of store.exportChunks?.(partitions) ?? chunksOfPartitions(store, partitions))
    yield "bytes" in one
      ? { kind: "chunk", ...one, chunk: Chunk.parseLazily(one.bytes) }
      : { kind: "damage", partition: one.partition, reason: one.damage };
}

/** The metadata of all hosts, a page at a time. The hosts of rules have none, and would be counted although users never see them. */
async function* metadataOf(store: BackupSource): AsyncGenerator<readonly HostDocument[]> {
  let after: string | undefined;
  while (true) {
    const page = await store.hosts({ limit: hostsPerFrame, ...(after !== undefined && { after }) });
    const described = page.filter(
      ({ hostId, metadata }) => !isUnlistedHost(hostId) || Object.keys(metadata).length > 0,
    );
    if (described.length > 0)
      yield described.map(({ hostId, lastSeenMs, metadata }) => ({ hostId, lastSeenMs, metadata }));
    if (page.length < hostsPerFrame) return;
    after = page.at(-1)!.hostId;
  }
}
