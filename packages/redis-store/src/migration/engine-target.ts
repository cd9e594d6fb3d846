import { StoreError } from "@mon/store";
import type { Contents } from "@mon/store-engine/internal";
import type { MigrationTarget } from "./batch.ts";

export interface EngineTargetDeps extends Pick<MigrationTarget, "deleteSamples" | "select" | "expiry"> {
  readonly maintain: <T>(work: (contents: Contents) => Promise<T>) => Promise<T>;
  readonly contents: () => Contents | undefined;
}

/** Lets a migration write to the engine directly. The store's own methods would wait for the migration, or refuse on a full server. */
export function engineTarget({ maintain, contents, ...rest }: EngineTargetDeps): MigrationTarget {
  return {
    ...rest,
    addChunks: (records) => maintain(({ merger }) => merger.addChunks(records)),
    write: (fragments) =>
      maintain(async ({ writer }) => {
        const results = await writer.write(fragments, false, (reason) => ({
          status: "retry",
          reason,
          retryDelayMs: 0,
        }));
        for (const result of results)
          if (result.status !== "stored") throw new StoreError("STORE_UNAVAILABLE", result.reason);
      }),
    flush: async (partitions) => {
      if (partitions.length > 0) await maintain((open) => open.flushPartitions(partitions));
    },
    setMetadata: (hostId, metadata) => maintain((open) => open.setMetadata(hostId, metadata)),
    hasHost(hostId) {
      const catalogue = contents()?.catalogue;
      return catalogue?.host(hostId) !== undefined || catalogue?.evicted.has(hostId) === true;
    },
  };
}
