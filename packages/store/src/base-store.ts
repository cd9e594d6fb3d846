import { createHash } from "node:crypto";
import type { ChangeLog } from "./change-log.ts";
import { chunksOfPartitions } from "./chunk/export-chunks.ts";
import { StoreError } from "./errors.ts";
import type { Fragment } from "./fragment/fragment.ts";
import type { Loss } from "./loss/loss.ts";
import type { MemoryAccount } from "./read/memory-account.ts";
import { selectByHost } from "./read/select-by-host.ts";
import type { SnapshotRequest, StoreSnapshot } from "./read/snapshot.ts";
import { usageOfSamples } from "./read/usage.ts";
import type {
  ColumnSlice,
  ExportedChunk,
  HostRuns,
  HostSeries,
  HostUsage,
  LabelCounts,
  Partition,
  ReadRequest,
  SampleSelector,
  SeriesSelector,
  SeriesTarget,
  UsageSelector,
  VerifyOptions,
  VerifyResult,
} from "./store.ts";

/**
 * The base of mon's stores. It has a default for each member of `CompleteStore` that needs an index, a cache or checksums. A default
 * either computes its result from the samples, or reports that the store has no such index.
 */
export abstract class BaseStore implements AsyncDisposable {
  readonly writesColumns: boolean = false;
  readonly importsColumns: boolean = false;

  abstract readonly changes: ChangeLog | undefined;
  abstract close(): Promise<void>;
  abstract series(selector: SeriesSelector): AsyncIterable<HostSeries>;
  abstract read(request: ReadRequest): AsyncIterable<ColumnSlice>;
  abstract exportPartition(partition: Partition): AsyncIterable<Fragment>;

  isLatestCostly(_atMs: number, _hostIds?: readonly string[]): boolean {
    return false;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  async askChanges(_signal?: AbortSignal): Promise<ChangeLog | undefined> {
    return this.changes;
  }

  select(selector: SampleSelector): AsyncIterable<HostRuns> {
    return selectByHost(this, selector);
  }

  usage(selector: UsageSelector): AsyncIterable<HostUsage> {
    return usageOfSamples(this, selector);
  }

  exportChunks(partitions: readonly Partition[]): AsyncIterable<ExportedChunk> {
    return chunksOfPartitions(this, partitions);
  }

  async fingerprints(partitions: readonly Partition[]): Promise<readonly (string | undefined)[]> {
    const fingerprints: (string | undefined)[] = [];
    for (const partition of partitions) {
      const digest = createHash("sha256");
      try {
        for await (const { timestampMs, idHigh, idLow } of this.exportPartition(partition))
          digest.update(`${timestampMs} ${idHigh} ${idLow},`);
        fingerprints.push(digest.digest("base64"));
      } catch (error) {
        if (!(error instanceof StoreError && error.code === "STORE_CORRUPT")) throw error;
        fingerprints.push(undefined);
      }
    }
    return fingerprints;
  }

  async snapshot(_request: SnapshotRequest): Promise<StoreSnapshot | undefined> {
    return undefined;
  }

  async targets(_selector: SeriesSelector): Promise<readonly SeriesTarget[] | undefined> {
    return undefined;
  }

  async labelValues(_label: string, _selector: SeriesSelector): Promise<readonly string[] | undefined> {
    return undefined;
  }

  async labelCounts(_signal?: AbortSignal, _memory?: MemoryAccount): Promise<LabelCounts | undefined> {
    return undefined;
  }

  async nextSampleMs(_selector: SampleSelector): Promise<number | undefined> {
    return undefined;
  }

  async verify(_options?: VerifyOptions): Promise<VerifyResult> {
    return { bytes: 0, damage: [] };
  }

  async lossRecords(): Promise<readonly Loss[]> {
    return [];
  }

  async endLoss(_id: string): Promise<void> {}

  forgetSeries(): void {}
}
