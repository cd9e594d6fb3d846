import { statfs } from "node:fs/promises";
import { latestWithin } from "@mon/base/node";
import { CopySize } from "@mon/cluster-node";
import type { StoreSize } from "@mon/proto";
import { type CallerServices, countOwnedSeries } from "@mon/server";
import type { Context } from "./context.ts";
import type { Time } from "./time.ts";

/** How long a caller waits for a hung disk, in milliseconds. */
const diskWaitMs = 2_000;

/** Creates the RPCs for capacity planning: free disk space, and an estimate of the bytes that a ring change would move. */
export function composeCapacity(context: Context, time: Time): CallerServices["admin"] {
  const { config, created, cluster, member } = context;
  const copySize =
    created.ownStore &&
    new CopySize({
      nodeId: config.nodeId,
      store: created.ownStore,
      ring: () => cluster?.state.ring,
      random: Math.random,
      monotonicNow: time.correctedClock.monotonicNow,
    });
  // A broker with a remote store may have no data directory.
  const measureDisk = latestWithin(diskWaitMs, () =>
    statfs(config.dataDir, { bigint: true }).catch(() => undefined),
  );
  return {
    async getDiskSpace() {
      const disk = await measureDisk();
      return disk === undefined
        ? {}
        : {
            sizeBytes: disk.blocks * disk.bsize,
            freeBytes: disk.bavail * disk.bsize,
            usedBytes: (disk.blocks - disk.bfree) * disk.bsize,
          };
    },
    listStoreSizes: () =>
      (cluster && created.ownStore && member?.listStoreSizes(cluster.peers, () => ownStoreSize(context))) ??
      {},
    async estimateCopySize() {
      const bytes = await copySize?.estimate();
      return bytes === undefined ? {} : { bytes: BigInt(bytes) };
    },
  };
}

export async function ownStoreSize({
  config,
  store,
  cluster,
}: Context): Promise<Omit<StoreSize, "$typeName" | "$unknown">> {
  const [{ bytes }, series, { bavail, bsize }] = await Promise.all([
    store.stats(),
    countOwnedSeries(store, config.nodeId, cluster?.state.ring),
    statfs(config.dataDir, { bigint: true }),
  ]);
  return {
    nodeId: config.nodeId,
    series: BigInt(series),
    bytes: BigInt(Math.round(bytes)),
    freeBytes: bavail * bsize,
  };
}
