import type { ConcurrencyLimiter } from "@mon/rpc";
import type { Deletion } from "@mon/store";
import type { ExportDeps } from "../export/export-deps.ts";
import type { MetricDescriptions } from "../metric-metadata/metric-descriptions.ts";

/** Dependencies of deletes and their previews. A preview reads as much as an export, and counts against the same limit. */
export interface DeleteDeps extends ExportDeps {
  readonly descriptions: Pick<MetricDescriptions, "read" | "forget">;
  /** Lets one delete run at a time. */
  readonly deleteLimiter: ConcurrencyLimiter;
  /**
   * Deletes samples on all brokers.
   *
   * @returns the brokers that have yet to apply the delete
   * @throws {ConnectError | StoreError}
   */
  readonly deleteSamples: (deletion: Deletion) => Promise<readonly string[]>;
  /** Frees the space of deleted samples on this broker. @throws {StoreError} */
  readonly freeSpace: () => Promise<void>;
}
