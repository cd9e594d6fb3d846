import type { ClusterDeletes } from "@mon/cluster-node/member";
import { ConcurrencyLimiter, type Routes } from "@mon/rpc";
import type { CallerServices } from "@mon/server";
import { createDeleteService, deleteRoutes } from "@mon/server/prometheus-api";
import type { Deletion } from "@mon/store";
import type { Context } from "./context.ts";
import type { Core } from "./core.ts";
import type { Queries } from "./queries.ts";

/** The API that deletes samples from this broker's store, or from all members of its cluster. */
export interface Deletes {
  /** Undefined for a standalone broker. */
  readonly ofCluster: ClusterDeletes | undefined;
  readonly service: CallerServices["adminByGrpc"];
  readonly routes: Routes;
  /** Returns a number that changes with every delete in the cluster, or undefined while this broker runs one. */
  readonly generation: () => number | undefined;
}

export function composeDeletes(
  context: Context,
  { time, storage, ingestion }: Core,
  queries: Queries,
): Deletes {
  const { cluster, member, store, logger } = context;
  const { storeNode, replication } = storage;
  const ofCluster =
    cluster &&
    member &&
    new member.ClusterDeletes({
      cluster,
      replication,
      deleteFromStore: (deletion) => storeNode.deletes.delete(deletion),
      deleted: () => {
        ingestion.intake.forgetRepeats();
        store.forgetSeries();
      },
      now: time.correctedClock.now,
      logger,
    });
  let ownDeletes = 0;
  const deleteSamples = async (deletion: Deletion): Promise<readonly string[]> => {
    await storeNode.deletes.prepare();
    ownDeletes++;
    logger.info(deletion, "deleting samples");
    if (ofCluster === undefined) await storeNode.deletes.delete(deletion);
    const pendingBrokerIds = (await ofCluster?.delete(deletion, queries.deps.draining)) ?? [];
    logger.info({ pendingBrokerIds }, "deleted samples");
    return pendingBrokerIds;
  };
  const deps = {
    ...queries.deps,
    get timeoutMs() {
      return queries.deps.timeoutMs;
    },
    deleteLimiter: new ConcurrencyLimiter(1, "deletes"),
    deleteSamples,
    freeSpace: () => storeNode.deletes.freeSpace(),
  };
  const generation = (): number | undefined =>
    deps.deleteLimiter.inside > 0
      ? undefined
      : ownDeletes + (cluster?.state.deletes?.kept.at(-1)?.epoch ?? 0);
  return { ofCluster, service: createDeleteService(deps), routes: deleteRoutes(deps), generation };
}
