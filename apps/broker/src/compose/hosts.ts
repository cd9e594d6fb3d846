import { GroupNode, HostNode, TargetNode } from "@mon/host-watch";
import { Liveness } from "@mon/server";
import { hostsPart } from "@mon/shared-state";
import { clusterForHosts } from "./cluster-views.ts";
import type { Context } from "./context.ts";
import type { Health } from "./health.ts";
import type { Ingestion } from "./ingestion.ts";
import type { Storage } from "./storage.ts";
import type { Time } from "./time.ts";

/** The parts that track the health of hosts. */
export interface Hosts {
  readonly node: HostNode;
  /** Receives the heartbeats of agents. */
  readonly liveness: Liveness;
  /** The scrape targets of agents. */
  readonly targets: TargetNode;
  readonly scrapeGroups: GroupNode;
}

interface HostsDeps {
  readonly time: Time;
  readonly health: Health;
  readonly storage: Storage;
  readonly ingestion: Ingestion;
}

export function composeHosts(context: Context, { time, health, storage, ingestion }: HostsDeps): Hosts {
  const { config, identity, cluster, store, logger, fileOf } = context;
  const liveness = new Liveness((hostId, nowMs) => node.watch.heartbeat(hostId, nowMs));
  const { monotonicNow } = time.correctedClock;
  const scrapeGroups = new GroupNode({ cluster: cluster?.peers, monotonicNow });
  const node: HostNode = new HostNode({
    config,
    version: identity.version,
    cluster: cluster && clusterForHosts(cluster),
    store,
    source: storage.source,
    liveness,
    isReady: () => health.readiness.isReady,
    isUnscraped: (hostId, overdueMs, intervalMs) =>
      scrapeGroups.table.isUnscraped(hostId, overdueMs, intervalMs),
    clock: time.correctedClock,
    draining: health.lifecycle.draining,
    logger,
    log: context.log.open(hostsPart),
    rhythmFile: fileOf("host-rhythms.json"),
    intake: () => ingestion.intake,
  });
  const targets = new TargetNode({ cluster: cluster?.peers, groups: scrapeGroups.table, monotonicNow });
  return { node, liveness, targets, scrapeGroups };
}
