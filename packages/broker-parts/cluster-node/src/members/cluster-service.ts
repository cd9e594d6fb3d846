import { Code, ConnectError, type ServiceImpl } from "@connectrpc/connect";
import {
  assertKeepsCoverage,
  type ClusterCommand,
  type ClusterState,
  leaveCommands,
  type Member,
  type RingState,
  removalCommands,
  ringOf,
  type MemberState as State,
  softwareVersion,
} from "@mon/cluster";
import { type AdminService, MemberState, PeerHealth } from "@mon/proto";
import { answered } from "@mon/shared-state";
import type { ClusterMember } from "../cluster-member.ts";
import { departureOf, reportedState } from "./departures.ts";

/** The methods of `mon.v1.AdminService` that are about the cluster. */
type ClusterService = Pick<
  ServiceImpl<typeof AdminService>,
  | "listMembers"
  | "getRing"
  | "getRaftStatus"
  | "leave"
  | "remove"
  | "readmit"
  | "abortHandOver"
  | "setRing"
  | "transferLeadership"
  | "backupCluster"
>;

const memberStates: Readonly<Record<State, MemberState>> = {
  joining: MemberState.JOINING,
  active: MemberState.ACTIVE,
  leaving: MemberState.LEAVING,
  left: MemberState.LEFT,
  down: MemberState.DOWN,
};

const healths = { alive: PeerHealth.ALIVE, suspect: PeerHealth.SUSPECT, down: PeerHealth.DOWN } as const;

/** Returns the cluster node. @throws {ConnectError} FAILED_PRECONDITION on a standalone broker */
export function memberOf(cluster: ClusterMember | undefined): ClusterMember {
  if (cluster !== undefined) return cluster;
  throw new ConnectError(
    "this broker is in no cluster: start it with --bootstrap or --join",
    Code.FailedPrecondition,
  );
}

/** @param cluster - undefined for a standalone broker, which refuses all these calls */
export function createClusterService(cluster: ClusterMember | undefined): ClusterService {
  const member = (): ClusterMember => memberOf(cluster);
  const stateFor = (stale: boolean): Promise<ClusterState> =>
    answered(async () => (stale ? member().state : await member().consensus.read()));
  const proposeAll = async (commands: readonly ClusterCommand[]): Promise<void> => {
    for (const command of commands) await answered(() => member().consensus.propose(command));
  };
  return {
    async listMembers({ stale }) {
      const state = await stateFor(stale);
      const { clusterId, members, scope, removed } = state;
      return {
        clusterId,
        members: [...members.values()]
          .sort((a, b) => (a.nodeId < b.nodeId ? -1 : 1))
          .map((each) =>
            memberMessage({ ...each, state: reportedState(member(), state, each.nodeId) }, member()),
          ),
        leaderId: member().consensus.raftStatus()?.leaderId ?? "",
        isStoreShared: scope === "shared",
        removed: [...(removed?.values() ?? [])]
          .sort((a, b) => a.atMs - b.atMs)
          .map(({ nodeId, atMs }) => ({ nodeId, removedAtMs: BigInt(atMs) })),
      };
    },

    async getRing({ stale }) {
      const { ring, change, wishes, past, scope, zoneQuorum = false } = await stateFor(stale);
      return {
        ring: ringMessage(ring),
        ...(change !== undefined && {
          pending: ringMessage(change.ring),
          undrained: [...change.undrained],
          uncopied: [...change.uncopied],
          copying: change.ring.members.flatMap(({ id }) => member().peers.copyingOf(id) ?? []),
        }),
        waiting: wishes.map((wish) => ("nodeId" in wish ? `${wish.kind} ${wish.nodeId}` : wish.kind)),
        uncleared: [...new Set(past.flatMap(({ uncleared }) => uncleared))].sort(),
        ...(scope === "local" && {
          zoneQuorum: {
            isOn: zoneQuorum,
            applies: ring.zoneQuorum ?? false,
            coveredZones: [...((change?.ring ?? ring).coveredZones ?? [])],
            unconfirmed: [...(ring.unconfirmed ?? [])],
          },
        }),
      };
    },

    async abortHandOver() {
      const { change } = await stateFor(false);
      if (change === undefined)
        throw new ConnectError("no data is being handed over: the ring does not change", Code.Aborted);
      const { epoch } = change.ring;
      const command = { kind: "abort", epoch, reason: "asked for", atMs: Date.now() } as const;
      const { ring } = await answered(() => member().consensus.propose(command));
      return { epoch: BigInt(ring.epoch) };
    },

    getRaftStatus() {
      const status = member().consensus.raftStatus();
      const about = { nodeId: member().nodeId, stateHash: member().consensus.stateHash() };
      if (status === undefined) return about;
      const { role, term, leaderId = "", last, committed, applied, conf, progress } = status;
      return {
        ...about,
        role,
        term: BigInt(term),
        leaderId,
        lastIndex: BigInt(last.index),
        committed: BigInt(committed),
        applied: BigInt(applied),
        voters: [...conf.voters],
        learners: [...conf.learners],
        followers: progress
          .filter(({ id }) => id !== status.id)
          .map(({ id, match, state, recentlyActive }) => ({
            nodeId: id,
            match: BigInt(match),
            state,
            isActive: recentlyActive,
          })),
      };
    },

    async leave({ nodeId }) {
      await proposeAll(leaveCommands(departureOf(member(), await stateFor(false), nodeId), Date.now()));
      return { state: memberStates[reportedState(member(), member().state, nodeId)] };
    },

    async setRing({ copies, vnodes, members, shardByHost, zoneQuorum }) {
      const settings = members.map(({ nodeId, weight, zone }) => ({ nodeId, weight, zone }));
      const command = {
        kind: "setRing",
        copies,
        vnodes,
        members: settings,
        shardByHost,
        zoneQuorum,
        atMs: Date.now(),
      } as const;
      const { change } = await answered(async () => {
        assertKeepsCoverage(await member().consensus.read(), command, (nodeId) =>
          member().peers.healthOf(nodeId),
        );
        return member().consensus.propose(command);
      });
      return { isPending: change !== undefined };
    },

    async remove({ nodeId, mayReturn }) {
      const departure = departureOf(member(), await stateFor(false), nodeId);
      await proposeAll(removalCommands(departure, { mayReturn, atMs: Date.now() }));
      return {};
    },

    async readmit({ nodeId }) {
      await answered(() => member().consensus.propose({ kind: "readmit", nodeId, atMs: Date.now() }));
      return {};
    },

    async transferLeadership({ nodeId }) {
      await answered(() => member().consensus.transferLeadership(nodeId));
      return {};
    },

    async backupCluster() {
      await stateFor(false);
      return { backup: await member().backup.file() };
    },
  };
}

function memberMessage({ state, sinceMs, isEvicted, ...facts }: Member, cluster: ClusterMember) {
  const health = isEvicted && facts.nodeId !== cluster.nodeId ? "down" : cluster.peers.healthOf(facts.nodeId);
  const silentMs = cluster.peers.silentMsOf(facts.nodeId);
  return {
    facts: { ...facts, version: softwareVersion(facts.version) },
    state: memberStates[state],
    sinceMs: BigInt(sinceMs),
    ...(health !== undefined && { health: healths[health] }),
    ...(silentMs !== undefined && { silentMs: BigInt(Math.round(silentMs)) }),
  };
}

function ringMessage(ring: RingState) {
  const { epoch, members, parameters } = ring;
  const shares = members.length === 0 ? new Map<string, number>() : ringOf(ring).shares();
  return {
    epoch: BigInt(epoch),
    members: members.map(({ id, weight, zone }) => ({
      nodeId: id,
      weight,
      zone,
      share: shares.get(id) ?? 0,
    })),
    parameters: {
      ...parameters,
      shardBucketMs: BigInt(parameters.shardBucketMs),
      shardByHost: parameters.shardByHost ?? false,
    },
  };
}
