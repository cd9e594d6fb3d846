import type { BrokerConfig } from "@mon/config";
import { StoreError } from "@mon/store";
import { allTime, type Loss, lossWithoutCopies } from "@mon/store/internal";
import { redisServersOptions } from "../redis-options.ts";

/** A running broker leaves a write mark in Redis at least this often, in milliseconds. */
const markPeriodMsMax = 15_000;

/**
 * Compares Redis with the time of a backup, for a cluster that has lost its data directories and with them its record of the store.
 *
 * @returns a loss, unless every primary shows that brokers still used it at that time
 */
export async function sharedStoreLoss(
  { store }: BrokerConfig,
  backupAtMs: number,
): Promise<Loss | undefined> {
  if (store.kind !== "redis") return undefined;
  const loss = (finding: string): Loss =>
    lossWithoutCopies(`the cluster was recovered from a backup, and Redis ${finding}`, {
      ...allTime,
      endMs: Date.now(),
    });
  const { readLastUse } = await import("@mon/redis-store");
  try {
    const usedAtMs = await readLastUse(redisServersOptions(store.redis), store.redis);
    if (usedAtMs >= backupAtMs - markPeriodMsMax) return undefined;
    return loss(
      usedAtMs === 0 ? "lacks the cluster's data" : "has older data than at the time of the backup",
    );
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
    return loss(`could not be checked (${error.message})`);
  }
}
