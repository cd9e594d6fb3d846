/** Decides to which cluster a replica with an empty directory belongs. */
import { randomUUID } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { RaftError } from "@mon/raft";
import { type Description, requestChange, type Survey, survey } from "./membership-calls.ts";
import type { PeerNetwork } from "./peer-network.ts";

export interface Admission {
  readonly clusterId: string;
  /** The ids of the first replicas, if this replica forms the cluster. */
  readonly founders: readonly string[] | undefined;
}

export interface AdmissionDeps {
  readonly network: PeerNetwork;
  readonly signal: AbortSignal;
  readonly report: (error: RaftError) => void;
  /** How long a replica waits for calls of an earlier cluster before it forms one alone. */
  readonly listenMs: number;
}

const retryMs = 200;
/** The first attempts are not reported, because replicas never start at exactly the same time. */
const silentAttempts = 15;

/**
 * Waits until a leader has added this replica as a learner, or until this replica may form the cluster.
 *
 * @throws {RaftError} RAFT_WRONG_INCARNATION if a voter has its id; RAFT_WRONG_NODE or RAFT_WRONG_CLUSTER if the replicas of `join` conflict
 */
export async function admit(
  own: Description,
  { network, signal, report, listenMs }: AdmissionDeps,
): Promise<Admission> {
  for (let attempt = 1; ; attempt++) {
    const found = await survey(network, own.join, signal);
    const clusterId = clusterOf(found.replicas);
    let obstacle: RaftError | undefined;
    if (clusterId === undefined) {
      obstacle = obstacleToForming(own, found);
      if (obstacle === undefined) {
        if (found.replicas.length < 2) await assertNotCalled(own, network, listenMs, signal);
        return { clusterId: randomUUID(), founders: found.replicas.map(({ id }) => id) };
      }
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
        if (obstacle.code === "RAFT_WRONG_INCARNATION") throw obstacle;
      }
    }
    if (attempt > silentAttempts)
      report(new RaftError(obstacle.code, `${own.id} is waiting to join a cluster: ${obstacle.message}`));
    await delay(retryMs, undefined, { signal });
  }
}

/** A replica whose list names no other cannot ask whether it has lost its disk. But the members of its cluster would keep calling it. */
async function assertNotCalled(
  own: Description,
  network: PeerNetwork,
  listenMs: number,
  signal: AbortSignal,
): Promise<void> {
  for (let waitedMs = 0; waitedMs < listenMs && !network.hasRaftCalls; waitedMs += retryMs) {
    await delay(retryMs, undefined, { signal });
  }
  if (!network.hasRaftCalls) return;
  throw new RaftError(
    "RAFT_WRONG_INCARNATION",
    `a cluster has a member at ${own.address}, but this directory is empty. If its disk is lost, call remove("${own.id}") on another replica, and put that one into join`,
  );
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
 * Returns why this replica must not form a cluster now. It may if all replicas of its list are new and have the same list, and its id is
 * the lowest of them. So one list gives one cluster, and a replica that has lost its disk forms no second one.
 */
export function obstacleToForming(own: Description, { replicas, errors }: Survey): RaftError | undefined {
  if (own.join.length === 0) return undefined;
  const others = replicas.filter(({ instance }) => instance !== own.instance);
  const twin = others.find(({ id }) => id === own.id);
  if (twin !== undefined) {
    throw new RaftError(
      "RAFT_WRONG_NODE",
      `the replica at ${twin.address} has the id ${own.id} too: give each its own`,
    );
  }
  if (errors.length > 0) return errors[0];
  const waiting = (message: string): RaftError => new RaftError("RAFT_NOT_LEADER", message);
  if (others.length === replicas.length) return waiting("the replicas of join have not formed one yet");
  const differing = others.find(({ join }) => join.join() !== own.join.join());
  if (differing !== undefined)
    return waiting(`${differing.id} has another list in join: ${differing.join.join(", ")}`);
  const first = others.find(({ id }) => id < own.id);
  return first && waiting(`${first.id} has not formed one yet`);
}
