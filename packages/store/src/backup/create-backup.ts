import { createHash } from "node:crypto";
import { StoreError } from "../errors.ts";
import type { Loss } from "../loss/loss.ts";
import type { MetricStore, Partition } from "../store.ts";
import { lossMarker } from "./backup-losses.ts";
import { encodeDocument, type HostDocument } from "./document.ts";
import { BlockWriter } from "./fragment-block.ts";
import { encodeFrame, type FrameType, firstChecksum, frameType, preamble } from "./frame.ts";
import { pack } from "./packed.ts";
import { type BackupCounts, type BackupHeader, BackupTally } from "./summary.ts";

/** The methods of a store that a backup needs. */
export type BackupSource = Pick<MetricStore, "kind" | "partitions" | "exportPartition" | "hosts"> & {
  /** As in `MetricStore`. A source that remembers ended losses also lists those that were found since `foundSinceMs`. */
  lossRecords?(foundSinceMs?: number): Promise<readonly Loss[]>;
};

/** Options of {@link createBackup}. */
export interface CreateBackupOptions extends Pick<BackupHeader, "createdAtMs" | "monVersion" | "documents"> {
  readonly storeId?: string;
  readonly brokerId?: string;
  /** Aborts the backup with the signal's reason. */
  readonly signal?: AbortSignal;
  /** Called before each frame is yielded, with the counts up to and including that frame. */
  readonly onProgress?: (counts: BackupCounts) => void;
}

/** Uncompressed fragment bytes per frame, which take a few milliseconds to process. A larger fragment gets its own frame. */
const blockBytes = 262_144;

/** The number of hosts whose metadata goes into one frame. */
const hostsPerFrame = 500;

/**
 * Yields a backup of a store frame by frame. A frame has at most about 256 KiB before compression, and only one is held in
 * memory.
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
export async function* createBackup(
  store: BackupSource,
  options: CreateBackupOptions,
): AsyncGenerator<Uint8Array, BackupCounts, void> {
  const { createdAtMs, monVersion, storeId = "", brokerId = "", documents, signal, onProgress } = options;
  const tally = new BackupTally();
  const digest = createHash("sha256").update(preamble);
  let checksum = firstChecksum;
  const frame = (type: FrameType, payload: Uint8Array): Uint8Array => {
    signal?.throwIfAborted();
    const encoded = encodeFrame(type, payload, checksum);
    checksum = encoded.checksum;
    if (type !== frameType.trailer) digest.update(encoded.bytes);
    onProgress?.(tally.counts);
    return encoded.bytes;
  };

  const lostBefore = await store.lossRecords?.();
  yield preamble.slice();
  const header = { createdAtMs, monVersion, storeKind: store.kind, storeId, brokerId, documents };
  yield frame(frameType.header, encodeDocument(header));
  for await (const partition of store.partitions()) {
    for await (const block of blocksOf(store, partition, tally))
      yield frame(frameType.fragments, pack(block));
  }
  // Reading may have revealed damage, and a repair may have ended a loss after its partitions were read.
  const lost = [...((await store.lossRecords?.(createdAtMs)) ?? []), ...(lostBefore ?? [])];
  const losses = [...new Map(lost.map((loss) => [loss.id, loss])).values()];
  for (const { reason } of losses) {
    tally.addPartition(true);
    yield frame(frameType.fragments, pack(new BlockWriter(lossMarker).end(reason)));
  }
  for await (const hosts of metadataOf(store)) {
    tally.hosts += hosts.length;
    yield frame(frameType.hosts, pack(encodeDocument(hosts)));
  }
  const sha256 = digest.digest("hex");
  yield frame(frameType.trailer, encodeDocument({ ...tally.counts, sha256, ...(lostBefore && { losses }) }));
  return tally.counts;
}

/** Yields the encoded blocks of a partition, or none if the partition no longer exists. */
async function* blocksOf(
  store: BackupSource,
  partition: Partition,
  tally: BackupTally,
): AsyncGenerator<Uint8Array> {
  const writer = new BlockWriter(partition);
  let damage = "";
  try {
    for await (const fragment of store.exportPartition(partition)) {
      if (writer.bytes > 0 && writer.bytes + fragment.bytes.length > blockBytes) yield writer.take();
      writer.add(fragment);
      tally.addFragment(fragment.timestampMs);
    }
  } catch (error) {
    if (!(error instanceof StoreError && error.code === "STORE_CORRUPT")) throw error;
    damage = error.message;
  }
  if (writer.fragments === 0 && damage === "") return;
  tally.addPartition(damage !== "");
  yield writer.end(damage);
}

/** The metadata of all hosts, a page at a time. */
async function* metadataOf(store: BackupSource): AsyncGenerator<readonly HostDocument[]> {
  let after: string | undefined;
  while (true) {
    const page = await store.hosts({ limit: hostsPerFrame, ...(after !== undefined && { after }) });
    if (page.length > 0)
      yield page.map(({ hostId, lastSeenMs, metadata }) => ({ hostId, lastSeenMs, metadata }));
    if (page.length < hostsPerFrame) return;
    after = page.at(-1)!.hostId;
  }
}
