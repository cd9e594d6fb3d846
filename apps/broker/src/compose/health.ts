import type { AlertNode } from "@mon/alert-node";
import type { Replication } from "@mon/cluster-node/member";
import type { ConfigNode } from "@mon/config-node";
import type { HostNode } from "@mon/host-watch";
import { Collisions } from "@mon/intake";
import type { QuerySource } from "@mon/query";
import {
  AvailabilityPeers,
  BrokerAvailability,
  ConnectionRefusals,
  certificateFactsOf,
  clusterFactsOf,
  collisionFactsOf,
  Lifecycle,
  Readiness,
  ReadReadiness,
  RefusedNames,
} from "@mon/server";
import type { StoreNode } from "@mon/store-node";
import type { PrometheusFile } from "../prometheus-file.ts";
import { clusterForHealth } from "./cluster-views.ts";
import type { Context } from "./context.ts";
import type { Time } from "./time.ts";

/** Whether the broker accepts reports, and the problems that an operator should know of. */
export interface Health {
  readonly lifecycle: Lifecycle;
  readonly readiness: Readiness;
  readonly readReadiness: ReadReadiness;
  readonly availability: BrokerAvailability;
  /** Undefined for a standalone broker. */
  readonly availabilityPeers: AvailabilityPeers | undefined;
  readonly refusedNames: RefusedNames;
  readonly connectionRefusals: ConnectionRefusals;
  readonly collisions: Collisions;
  /** Returns the reason why the broker must not acknowledge reports now, or undefined if it may. */
  readonly refusal: () => string | undefined;
  readonly certificates: () => ReturnType<typeof certificateFactsOf>;
}

/** The parts whose problems the broker's health includes. */
interface ObservedParts {
  readonly storeNode: StoreNode;
  readonly source: QuerySource;
  readonly replication: Replication | undefined;
  readonly hosts: HostNode;
  readonly scrapeGroups: { hasHost(hostId: string): boolean };
  readonly alerts: AlertNode;
  readonly prometheusFile: PrometheusFile;
  readonly configuration: ConfigNode;
}

export function composeHealth(context: Context, time: Time, observed: () => ObservedParts): Health {
  const { cluster, tls, peerTls, clock, logger, fileOf } = context;
  const { clockCheck, clockProblem } = time;
  const { now, monotonicNow } = time.correctedClock;
  const refusal = (): string | undefined => (cluster === undefined ? clockProblem() : cluster.status.refusal);
  const accessProblem = (): string | undefined =>
    cluster?.consensus.knowsTokens === false
      ? "this broker is still catching up with its cluster"
      : undefined;
  const certificates: Health["certificates"] = () => certificateFactsOf({ callers: tls, peers: peerTls });
  const refusedNames = new RefusedNames(monotonicNow);
  const connectionRefusals = new ConnectionRefusals(monotonicNow, logger);
  cluster?.onConnectionClosed((closed) =>
    connectionRefusals.add({ refused: "connection", limit: "connectionsMax", ...closed }),
  );
  const collisions = new Collisions(monotonicNow, (hostId) => observed().scrapeGroups.hasHost(hostId));
  const lifecycle = new Lifecycle(
    {
      async stats() {
        const { storeNode } = observed();
        const stats = await storeNode.stats();
        return { ...stats, warnings: [...(stats.warnings ?? []), ...storeNode.warnings] };
      },
    },
    () => {
      const { storeNode, replication, hosts, alerts, configuration, prometheusFile } = observed();
      const { facts } = configuration;
      return {
        refusal: accessProblem() ?? refusal() ?? replication?.problem,
        clock: { offset: clockProblem(), doubt: clockCheck.doubt },
        hostListProblems: hosts.watch.listProblems,
        silence: hosts.watch.silence,
        ruleProblems: alerts.problems,
        evaluationProblems: alerts.evaluationProblems,
        routingProblems: alerts.routingProblems,
        deliveryProblems: [
          ...alerts.deliveryProblems,
          ...prometheusFile.discoveryProblems.map((summary) => ({
            brokerId: context.config.nodeId,
            summary,
            answer: "",
            ongoing: true,
          })),
        ],
        refusedNames: refusedNames.facts,
        connectionLimits: connectionRefusals.facts,
        collisions: collisionFactsOf(collisions),
        config: { ...facts, problems: [...facts.problems, ...prometheusFile.reloadProblems] },
        unusedFiles: context.unusedFiles.files,
        backupFailure: storeNode.backupFailure,
        backupCoverage: storeNode.backups.coverage,
        pendingRetentions: storeNode.pendingRetentions,
        certificates: certificates(),
        cluster: cluster && clusterFactsOf(clusterForHealth(cluster), replication, now()),
        nowMs: clock.now(),
      };
    },
    () => cluster?.waitsFor,
  );
  const readiness = new Readiness(lifecycle);
  const availability = new BrokerAvailability({
    fileOf,
    isReady: () => readiness.isReady,
    hasUnavailableShard: () => readiness.hasUnavailableShard,
    lacksQuorum: () => observed().replication?.refusedShare === 1,
    cluster: cluster?.peers,
    now,
    monotonicNow,
    logger,
  });
  const availabilityPeers =
    cluster && availability.cluster && new AvailabilityPeers(availability.cluster, cluster.peers);
  return {
    lifecycle,
    readiness,
    readReadiness: new ReadReadiness({
      lifecycle,
      source: { view: () => observed().source.view() },
      hostId: context.config.nodeId,
      accessProblem,
      now,
      monotonicNow,
    }),
    availability,
    availabilityPeers,
    refusedNames,
    connectionRefusals,
    collisions,
    refusal,
    certificates,
  };
}
