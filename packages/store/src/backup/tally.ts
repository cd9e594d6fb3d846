import type { Loss } from "../loss/loss.ts";
import type { Partition } from "../store.ts";
import { DamagedPartitions, isLossMarker } from "./backup-losses.ts";
import { type BackupRecord, isSamePartition } from "./record.ts";
import type { BackupCounts, BackupSummary } from "./summary.ts";

/** The maximum number of damaged partitions that are listed with a reason. The others are only counted. */
const damageMax = 100;

/** Adds up what a backup holds, while it is written or read. */
export class BackupTally {
  readonly #counts: { -readonly [Name in keyof BackupCounts]: BackupCounts[Name] } = {
    partitions: 0,
    partitionsDamaged: 0,
    fragments: 0,
    hosts: 0,
    startMs: null,
    endMs: null,
  };
  readonly #damage: string[] = [];
  readonly #damaged = new DamagedPartitions();
  #sampleBytes = 0;
  #partition: Partition | undefined;
  #listed: readonly Loss[] | undefined;

  add(record: BackupRecord): void {
    if (record.kind === "hosts") this.#counts.hosts += record.hosts.length;
    if (record.kind === "end") this.#listed = record.losses;
    if (!("partition" in record)) return;
    if (!isSamePartition(this.#partition, record.partition)) this.#counts.partitions++;
    this.#partition = record.partition;
    if (record.kind === "damage") this.#addDamage(record.partition, record.reason);
    else if (record.kind === "chunk") {
      const { startMs, endMs } = record.chunk;
      this.#addFragments(record.chunk.countTimestamps(), startMs, endMs, record.bytes);
    } else
      for (const { timestampMs, bytes } of record.fragments)
        this.#addFragments(1, timestampMs, timestampMs, bytes);
  }

  /** A snapshot of the counts. */
  get counts(): BackupCounts {
    return { ...this.#counts };
  }

  /** Returns the summary after the last record. */
  summary({ header, bytes, sha256 }: Pick<BackupSummary, "header" | "bytes" | "sha256">): BackupSummary {
    const losses = this.#damaged.addTo(this.#listed ?? []);
    return {
      ...this.#counts,
      header,
      bytes,
      fragmentBytes: this.#sampleBytes,
      damage: this.#damage,
      ...(losses.length > 0 && { losses }),
      ...(this.#listed && { tracksLosses: true }),
      sha256,
    };
  }

  #addFragments(count: number, startMs: number, endMs: number, bytes: Uint8Array): void {
    const counts = this.#counts;
    counts.fragments += count;
    counts.startMs = Math.min(counts.startMs ?? startMs, startMs);
    counts.endMs = Math.max(counts.endMs ?? endMs, endMs);
    this.#sampleBytes += bytes.length;
  }

  #addDamage(partition: Partition, reason: string): void {
    this.#counts.partitionsDamaged++;
    this.#partition = undefined;
    const isMarker = isLossMarker(partition);
    if (!isMarker) this.#damaged.add(partition);
    if (this.#damage.length < damageMax)
      this.#damage.push(
        isMarker ? reason : `${partition.hostId}, block ${partition.blockStartMs}: ${reason}`,
      );
  }
}
