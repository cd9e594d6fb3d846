import { type CopyCount, countCopies, isLongSilence, type Member, type MemberState } from "@mon/cluster";
import { isOver } from "@mon/hostmgr/internal";
import { addCounter, addGauge, addGauges } from "@mon/runtime";
import { scalingPart } from "@mon/shared-state";
import { Gauge, type Registry } from "prom-client";
import type { ClusterMember } from "../cluster-member.ts";
import type { Replication } from "../copies/replication.ts";
import type { SeriesForwarder } from "../forwarding/series-forwarder.ts";
import type { Router } from "../shared-store/router.ts";

const memberStates: readonly MemberState[] = ["joining", "active", "leaving", "left", "down"];

/** Registers the metrics of a cluster member. */
export function addClusterMetrics(
  registry: Registry,
  cluster: ClusterMember,
  router: Router,
  forwarder: SeriesForwarder,
  replication: Replication | undefined,
): void {
  const gauge = (name: string, help: string, read: () => number): void =>
    addGauge(registry, name, help, read);
  const counter = (name: string, help: string, read: () => number): void =>
    addCounter(registry, name, help, read);
  new Gauge({
    name: "mon_cluster_members",
    help: "Members of the cluster, by state, as this broker knows them.",
    labelNames: ["state"],
    registers: [registry],
    collect() {
      const members = [...cluster.state.members.values()];
      for (const state of memberStates)
        this.set({ state }, members.filter((member) => member.state === state).length);
    },
  });
  const expected = (): Member[] =>
    [...cluster.state.members.values()].filter(({ state, isEvicted }) => state !== "left" || isEvicted);
  const isUnreachable = ({ nodeId, state, isEvicted }: Member): boolean =>
    isEvicted || state === "down" || isLongSilence(cluster.peers.silentMsOf(nodeId));
  gauge(
    "mon_cluster_members_unreachable",
    "Members that are down, even if their copies were replaced, or that have not answered this broker for 10 s. Unlike the state down, it needs no majority.",
    () => expected().filter(isUnreachable).length,
  );
  addGauges(
    registry,
    {
      name: "mon_cluster_member_up",
      help: "0 for each member that mon_cluster_members_unreachable counts, and 1 for the others that have not left.",
      labelNames: ["broker"],
    },
    () => expected().map((member) => [{ broker: member.nodeId }, isUnreachable(member) ? 0 : 1] as const),
  );
  addGauges(
    registry,
    {
      name: "mon_cluster_member_impaired",
      help: "1 for each member that runs but does not do its work, with the cause.",
      labelNames: ["broker", "cause"],
    },
    () =>
      expected().flatMap(({ nodeId }) => {
        const cause = cluster.peers.impairmentOf(nodeId);
        return cause === undefined ? [] : [[{ broker: nodeId, cause }, 1] as const];
      }),
  );
  gauge("mon_cluster_ring_epoch", "The epoch of the ring in force.", () => cluster.state.ring.epoch);
  gauge("mon_raft_term", "The term of Raft.", () => cluster.consensus.raftStatus()?.term ?? 0);
  gauge("mon_raft_leader", "Whether this broker leads.", () =>
    cluster.consensus.raftStatus()?.role === "leader" ? 1 : 0,
  );
  gauge("mon_raft_leader_known", "Whether it knows who leads.", () =>
    cluster.consensus.raftStatus()?.leaderId === undefined ? 0 : 1,
  );
  counter(
    "mon_raft_second_leaders_total",
    "Terms that a member claimed to lead after this broker followed another leader.",
    () => cluster.status.splits?.secondLeaders ?? 0,
  );
  counter(
    "mon_cluster_partitions_total",
    "Times that a member was unreachable for more than 3 s while both it and this broker were running.",
    () => cluster.status.splits?.partitions ?? 0,
  );
  counter(
    "mon_cluster_peer_partitions_total",
    "Partitions that other members have counted while this broker was running.",
    () => cluster.status.splits?.peerPartitions ?? 0,
  );
  gauge(
    "mon_cluster_broken_links",
    "Connections from other members to running ones that have been failing for 10 s.",
    () => cluster.status.brokenLinks,
  );
  counter(
    "mon_cluster_stalls_total",
    "Times that another member's process stalled for more than 1.5 s.",
    () => cluster.status.splits?.stalls ?? 0,
  );
  counter(
    "mon_raft_divergences_total",
    "Times that this broker saw members differ in the cluster's state.",
    () => cluster.consensus.divergences,
  );
  gauge("mon_raft_committed_index", "The last entry known to be committed.", () => {
    return cluster.consensus.raftStatus()?.committed ?? 0;
  });
  gauge(
    "mon_raft_applied_index",
    "The last entry applied.",
    () => cluster.consensus.raftStatus()?.applied ?? 0,
  );
  counter("mon_forwarded_reports_total", "Reports that were forwarded to their owners.", () => {
    return router.counters.forwarded;
  });
  counter("mon_stood_in_reports_total", "Reports stored here because their owner did not answer.", () => {
    return router.counters.stoodIn;
  });
  counter(
    "mon_forwarded_samples_total",
    "Samples of remote write that their owners have validated and stored.",
    () => {
      return forwarder.counters.samples;
    },
  );
  counter(
    "mon_stood_in_writes_total",
    "Parts of remote writes that were handled here because their owner did not take them.",
    () => {
      return forwarder.counters.untaken;
    },
  );
  const scaling = cluster.consensus.part(scalingPart);
  gauge("mon_scaling_desired_brokers", "The desired number of brokers; 0 while nothing is decided.", () => {
    return scaling.machine.state.decisions.at(-1)?.desired ?? 0;
  });
  gauge("mon_scaling_actions", "Brokers that are being added or removed.", () => {
    return scaling.machine.state.actions.filter((action) => !isOver(action)).length;
  });
  if (replication === undefined) return;
  const copies = (): CopyCount =>
    countCopies(cluster.state.ring, (id) => id === cluster.nodeId || cluster.peers.healthOf(id) === "alive");
  gauge("mon_copies_wanted", "Copies that all data should have.", () => copies().wanted);
  gauge(
    "mon_copies_min",
    "Copies of the data that has the fewest; 0 if absent members may have the only ones.",
    () => (replication.missedHolders.length > 0 ? 0 : copies().least),
  );
  gauge("mon_copies_missing_ratio", "The share of the data that has fewer copies than wanted.", () => {
    return copies().missingShare;
  });
  counter("mon_replicated_reports_total", "Replicated reports that this broker has coordinated.", () => {
    return replication.replicated;
  });
}
