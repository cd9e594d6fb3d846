import type { ConcurrencyLimiter } from "@mon/rpc";
import type { Deletion } from "@mon/store";
import type { ExportDeps } from "../export/export-deps.ts";

/** What deletes are previewed from, and carried out by. A preview reads as much as an export, and counts as one. */
export interface DeleteDeps extends Omit<ExportDeps, "descriptions"> {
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
