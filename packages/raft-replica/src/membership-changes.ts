/** The leader's side of the changes that replicas request. */
import { RaftError, type RaftNode, type SessionResult } from "@mon/raft";
import { isJoint, isMember, isVoter } from "@mon/raft/internal";
import { formatAddress, parseAddress } from "./address.ts";
import type { Change } from "./membership-calls.ts";

/**
 * Makes a change, and resolves when it is committed.
 *
 * @throws {RaftError} RAFT_WRONG_INCARNATION if the id of a new replica is that of a voter; RAFT_NOT_MEMBER if a replica that has moved
 *   is not a member. After other errors the change can be requested again
 */
export async function makeChange(node: RaftNode<SessionResult<unknown>>, change: Change): Promise<void> {
  assertStable(node);
  // A leader that was replaced must not decide by its old membership.
  await node.read(() => {});
  assertStable(node);
  const { conf, progress } = node.status();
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
    // The removal makes the others forget the storage that the learner had before.
    if (isMember(conf, id)) await node.remove(id);
    await node.addLearner(id, { address });
    return;
  }
  if (!isMember(conf, id)) {
    throw new RaftError(
      "RAFT_NOT_MEMBER",
      `${id} was removed from the cluster: delete its data to join again`,
    );
  }
  // A member that responds has not moved. The request then comes from an earlier member with the same id.
  if (node.addressOf(id) === address || progress.some((one) => one.id === id && one.recentlyActive)) return;
  await node.changeMembership([{ kind: isVoter(conf, id) ? "addVoter" : "addLearner", id, address }]);
}

function assertStable(node: RaftNode<SessionResult<unknown>>): void {
  const { role, conf, confIndex, committed } = node.status();
  if (role !== "leader") throw new RaftError("RAFT_NOT_LEADER", `${node.id} is not the leader`);
  if (isJoint(conf) || confIndex > committed) throw inProgress();
}

function inProgress(): RaftError {
  return new RaftError("RAFT_CHANGE_IN_PROGRESS", "the membership is changing");
}
