import type { SeriesForwarder, SeriesReceiver } from "@mon/cluster-node/member";
import { SenderHosts } from "@mon/host-watch";
import { createSeriesReceiver, type Forwarding } from "@mon/prometheus";
import type { Context } from "./context.ts";
import type { Core } from "./core.ts";
import { foreignRules } from "./ingestion.ts";
import type { ProtocolWrites } from "./protocol-writes.ts";

/** The parts with which members pass the series of remote write to the owners of their hosts. */
export interface SeriesForwarding {
  readonly forwarder: SeriesForwarder;
  readonly forwarding: Forwarding;
  readonly receiver: SeriesReceiver;
}

/** @returns undefined for a standalone broker */
export function composeForwarding(
  { cluster, member, clock }: Context,
  { time, health, storage, ingestion }: Core,
  { counters }: ProtocolWrites,
): SeriesForwarding | undefined {
  const { replication, router, peerBudget } = storage;
  if (cluster === undefined || member === undefined || router === undefined) return undefined;
  const { nodeId, peers } = cluster;
  const forwarder = new member.SeriesForwarder({
    cluster: peers,
    ownersOf: (hostId, timestampMs) =>
      replication?.ownersOf(hostId, timestampMs) ?? [router.laneOf({ hostId, timestampMs }) || nodeId],
    isRefusing: () => health.refusal() !== undefined,
    now: () => clock.now(),
  });
  const senderHosts = new SenderHosts(time.correctedClock.monotonicNow);
  const store = createSeriesReceiver({
    intake: ingestion.intake.forProtocol({
      rules: foreignRules,
      counters,
      judgeOf: (address) => time.clockCheck.judgeOf("unverified", address),
    }),
    describe: ingestion.descriptions.describe,
    samplesMax: ingestion.samplesMax,
    isFit: (epoch) =>
      epoch >= peers.newestEpoch &&
      peers.takesReports(nodeId) &&
      health.refusal() === undefined &&
      (replication?.refusedShare ?? 0) === 0,
  });
  return {
    forwarder,
    forwarding: {
      route: () => forwarder.route(),
      forward: (owner, part) => forwarder.forward(owner, part),
      withHosts: (link, hostIds, labels) => senderHosts.note(link, hostIds, labels),
    },
    receiver: { budget: peerBudget, store },
  };
}
