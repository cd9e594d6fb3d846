import { assertSteps } from "../../arguments.ts";
import type { ConfChange, ConfChangeStep } from "../../conf-change.ts";
import { type ConfState, isJoint, isMember, sameConf, withAddresses } from "../../conf-state.ts";
import { type ChangeRefusalReason, RaftError } from "../../errors.ts";

/**
 * Applies a change to a membership, and returns the result, which may be a joint membership.
 *
 * A change that affects no voters takes effect in one step. A change of voters, even of one, uses a joint membership (§6),
 * which {@link leaveJoint} ends. If `conf` is already joint, the result keeps its outgoing voters, so that the quorums of `conf` and
 * of the result overlap. A change that restores exactly the outgoing voters gives a membership that is not joint.
 *
 * @param conf - the current membership
 * @throws {RaftError} RAFT_CHANGE_REFUSED when a node occurs twice, no voter would remain, or nothing would
 *   change
 */
export function applyChange(conf: ConfState, change: ConfChange): ConfState {
  assertSteps(change.steps);
  const target = leaveJoint(conf);
  const outgoing = isJoint(conf) ? conf.votersOutgoing : conf.voters;
  const voters = new Set(target.voters);
  const learners = new Set(target.learners);
  const named = new Set<string>();
  for (const { kind, id } of change.steps) {
    if (named.has(id)) {
      throw new RaftError("RAFT_CHANGE_REFUSED", `the change names ${id} twice`, { reason: "invalid" });
    }
    named.add(id);
    if (kind === "remove" && !isMember(target, id)) {
      throw new RaftError("RAFT_CHANGE_REFUSED", `cannot remove ${id}: it is not a member`, {
        reason: change.steps.every((step) => isFulfilled(target, step)) ? "unchanged" : "invalid",
      });
    }
    voters.delete(id);
    learners.delete(id);
    if (kind === "addVoter") {
      voters.add(id);
    } else if (kind === "addLearner") {
      learners.add(id);
    } else {
      kind satisfies "remove";
    }
  }
  if (voters.size === 0) {
    throw new RaftError("RAFT_CHANGE_REFUSED", "the change would leave no voter", { reason: "invalid" });
  }
  const given = change.steps.flatMap(({ id, address }) => (address === undefined ? [] : [[id, address]]));
  const addresses = { ...conf.addresses, ...Object.fromEntries(given) };
  const next = withAddresses(
    { voters: sorted(voters), learners: sorted(learners), votersOutgoing: [], learnersNext: [] },
    addresses,
  );
  if (sameConf(next, target)) {
    throw new RaftError("RAFT_CHANGE_REFUSED", "the change would change nothing", { reason: "unchanged" });
  }
  if (next.voters.length === outgoing.length && outgoing.every((id) => voters.has(id))) {
    return next;
  }
  // A demoted voter keeps its vote in the outgoing half, and becomes a learner at the end of the joint membership.
  const learnersNext = outgoing.filter((id) => learners.delete(id));
  return withAddresses(
    { ...next, learners: sorted(learners), votersOutgoing: outgoing, learnersNext },
    addresses,
  );
}

/** The membership after a joint one; any other membership is returned unchanged. Pure. */
export function leaveJoint(conf: ConfState): ConfState {
  const learners = sorted([...conf.learners, ...conf.learnersNext]);
  return withAddresses(
    { voters: conf.voters, learners, votersOutgoing: [], learnersNext: [] },
    conf.addresses,
  );
}

/** Returns why a leader with this membership refused a change. It refuses a valid change only if that is unsafe. */
export function refusalReason(
  conf: ConfState,
  steps: readonly ConfChangeStep[],
): ChangeRefusalReason | undefined {
  try {
    applyChange(conf, { steps, timestampMs: 0 });
    return "unsafe";
  } catch (error) {
    return RaftError.from(error).reason;
  }
}

function isFulfilled(conf: ConfState, { kind, id }: ConfChangeStep): boolean {
  if (kind === "remove") return !isMember(conf, id);
  return (kind === "addVoter" ? conf.voters : conf.learners).includes(id);
}

function sorted(ids: Iterable<string>): string[] {
  return [...ids].sort();
}
