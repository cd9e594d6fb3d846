/** Decides to which cluster a replica with an empty directory belongs. */
import { randomUUID } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { RaftError } from "@mon/raft";
import { type Description, requestChange, type Survey, sameIdError, survey } from "./membership-calls.ts";
import type { PeerNetwork } from "./peer-network.ts";

export interface Admission {
  readonly clusterId: string;
  /** The ids of the first replicas, if this replica forms the cluster. */
  readonly founders: readonly string[] | undefined;
}

export interface AdmissionDeps {
  readonly network: PeerNetwork;
  readonly join: readonly string[];
  readonly signal: AbortSignal;
  readonly report: (error: RaftError) => void;
}

const retryMs = 200;
/** The first attempts are not reported, because replicas never start at exactly the same time. */
const silentAttempts = 15;

/**
 * Waits until a leader has added this replica as a learner, or, if it is the founder, until it may form the cluster.
 *
 * @throws {RaftError} RAFT_WRONG_INCARNATION if a voter has its id; RAFT_WRONG_NODE if another replica has it;
 *   RAFT_WRONG_CLUSTER if the replicas of `join` conflict; RAFT_NOT_MEMBER if it is no founder, and `join` has no other replica
 */
export async function admit(
  own: Description,
  { network, join, signal, report }: AdmissionDeps,
): Promise<Admission> {
  for (let attempt = 1; ; attempt++) {
    const found = await survey(network, join, signal);
    const clusterId = clusterOf(found.replicas);
    let obstacle: RaftError | undefined;
    if (clusterId === undefined) {
      obstacle = obstacleToForming(own, found);
      if (obstacle === undefined)
        return { clusterId: randomUUID(), founders: found.replicas.map(({ id }) => id) };
    } else if (own.isFounder) {
      throw new RaftError(
        "RAFT_WRONG_CLUSTER",
        `createCluster was called for ${own.id}, but the replicas of join have a cluster already: delete the directory of ${own.id} to join that one`,
      );
    } else {
      try {
        await requestChange(
          network,
          found.replicas,
          { kind: "join", clusterId, id: own.id, address: own.address },
          signal,
        );
        return { clusterId, founders: undefined };
      } catch (error) {
        obstacle = RaftError.from(error);
        if (obstacle.code === "RAFT_WRONG_INCARNATION" || obstacle.code === "RAFT_WRONG_NODE") throw obstacle;
        // The leader may be among the replicas that did not respond, for example because of another secret.
        if (found.replicas.every(({ leaderAddress }) => leaderAddress === undefined))
          obstacle = found.errors[0] ?? obstacle;
      }
    }
    if (attempt > silentAttempts)
      report(new RaftError(obstacle.code, `${own.id} is waiting to join a cluster: ${obstacle.message}`));
    await delay(retryMs, undefined, { signal });
  }
}

function clusterOf(replicas: readonly Description[]): string | undefined {
  const members = replicas.filter(({ clusterId }) => clusterId !== undefined);
  const other = members.find(({ clusterId }) => clusterId !== members[0]!.clusterId);
  if (other === undefined) return members[0]?.clusterId;
  throw new RaftError(
    "RAFT_WRONG_CLUSTER",
    `${members[0]!.address} and ${other.address} belong to different clusters: correct join`,
  );
}

/**
 * Returns why this replica must not form a cluster now. Only a founder may, once all replicas of its list have responded and none of
 * them is a founder too. An empty directory alone never suffices, because it may be that of a member that has lost its disk.
 */
export function obstacleToForming(own: Description, { replicas, errors }: Survey): RaftError | undefined {
  const others = replicas.filter(({ instance }) => instance !== own.instance);
  const twin = others.find(({ id }) => id === own.id);
  if (twin !== undefined) throw sameIdError(twin);
  const founder = others.find(({ isFounder }) => isFounder);
  if (own.isFounder && founder !== undefined) {
    throw new RaftError(
      "RAFT_WRONG_CLUSTER",
      `createCluster was called for both ${own.id} and ${founder.id}: delete the directory of one of them`,
    );
  }
  if (own.isFounder || errors.length > 0) return errors[0];
  if (founder !== undefined) return new RaftError("RAFT_NOT_LEADER", `${founder.id} has not formed one yet`);
  const advice =
    "For a new cluster, call createCluster once with the directory of one replica, and then start that replica";
  if (others.length > 0)
    return new RaftError("RAFT_NOT_LEADER", `no replica of join belongs to one. ${advice}`);
  throw new RaftError(
    "RAFT_NOT_MEMBER",
    `the directory of ${own.id} is empty, and join names no other replica. ${advice}. If a disk is lost, call remove("${own.id}") on another replica, and put that one into join`,
  );
}
