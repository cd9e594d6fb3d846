/** The leader's side of the changes that replicas request. */
import { RaftError, type RaftNode, type SessionResult } from "@mon/raft";
import { isJoint, isMember, isVoter } from "@mon/raft/internal";
import { formatAddress, parseAddress } from "./address.ts";
import { type Change, sameIdError, survey } from "./membership-calls.ts";
import type { PeerNetwork } from "./peer-network.ts";

export interface ChangeDeps {
  readonly node: RaftNode<SessionResult<unknown>>;
  readonly network: PeerNetwork;
  /** Aborted when the replica closes. */
  readonly signal: AbortSignal;
}

/**
 * Makes a change, and resolves when it is committed.
 *
 * @throws {RaftError} RAFT_WRONG_INCARNATION if the id of a new replica is that of a voter; RAFT_NOT_MEMBER if a replica that has moved
 *   is not a member; RAFT_WRONG_NODE if a member with that id runs elsewhere. After other errors the change can be requested again
 */
export async function makeChange(deps: ChangeDeps, change: Change): Promise<void> {
  const { node } = deps;
  assertStable(node);
  // A leader that was replaced must not decide by its old membership.
  await node.read(() => {});
  assertStable(node);
  const { conf, confIndex, progress } = node.status();
  const { id } = change;
  if (change.kind === "remove") {
    if (isMember(conf, id) && isJoint(await node.remove(id))) throw inProgress();
    return;
  }
  const address = formatAddress(parseAddress(change.address, "the address"));
  if (change.kind === "join") {
    if (isVoter(conf, id)) {
      throw new RaftError(
        "RAFT_WRONG_INCARNATION",
        `${id} is a member already, but this directory is empty. If its disk is lost, call remove("${id}") on another replica first. Otherwise choose another id`,
      );
    }
    if (isMember(conf, id)) {
      await assertNoTwin(deps, id, address);
      if (node.status().confIndex !== confIndex) throw inProgress();
      // The removal makes the others forget the storage that the learner had before.
      await node.remove(id);
    }
    await node.addLearner(id, { address });
    return;
  }
  if (!isMember(conf, id)) {
    throw new RaftError(
      "RAFT_NOT_MEMBER",
      `${id} was removed from the cluster: delete its data to join again`,
    );
  }
  if (node.addressOf(id) === address) return;
  // A member that responds has not moved. The request then comes from an earlier member with the same id.
  if (progress.some((one) => one.id === id && one.recentlyActive))
    return await assertNoTwin(deps, id, address);
  await node.changeMembership([{ kind: isVoter(conf, id) ? "addVoter" : "addLearner", id, address }]);
}

/** @throws {RaftError} RAFT_WRONG_NODE if the member `id` responds at its known address, and is not the replica at `address` */
async function assertNoTwin(
  { node, network, signal }: ChangeDeps,
  id: string,
  address: string,
): Promise<void> {
  const known = node.addressOf(id);
  if (known === undefined || known === address) return;
  const [replica] = (await survey(network, [known], signal)).replicas;
  if (replica?.id === id && replica.address !== address) throw sameIdError(replica);
}

function assertStable(node: RaftNode<SessionResult<unknown>>): void {
  const { role, conf, confIndex, committed } = node.status();
  if (role !== "leader") throw new RaftError("RAFT_NOT_LEADER", `${node.id} is not the leader`);
  if (isJoint(conf) || confIndex > committed) throw inProgress();
}

function inProgress(): RaftError {
  return new RaftError("RAFT_CHANGE_IN_PROGRESS", "the membership is changing");
}
