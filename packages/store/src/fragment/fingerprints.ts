import { createHash } from "node:crypto";
import { StoreError } from "../errors.ts";
import type { MetricStore, Partition } from "../store.ts";

/** Does what {@link MetricStore.fingerprints} does, for any store. Without that method, it reads all samples. */
export async function fingerprintsOf(
  store: Pick<MetricStore, "exportPartition" | "fingerprints">,
  partitions: readonly Partition[],
): Promise<readonly (string | undefined)[]> {
  if (store.fingerprints !== undefined) return await store.fingerprints(partitions);
  const fingerprints: (string | undefined)[] = [];
  for (const partition of partitions) {
    const digest = createHash("sha256");
    try {
      for await (const { timestampMs, idHigh, idLow } of store.exportPartition(partition))
        digest.update(`${timestampMs} ${idHigh} ${idLow},`);
      fingerprints.push(digest.digest("base64"));
    } catch (error) {
      if (!(error instanceof StoreError && error.code === "STORE_CORRUPT")) throw error;
      fingerprints.push(undefined);
    }
  }
  return fingerprints;
}
