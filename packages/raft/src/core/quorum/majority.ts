import type { LogIndex, NodeId } from "../../entry.ts";

/** The result of a vote. */
export type VoteResult = "won" | "lost" | "pending";

/** The size of a majority of `count`. */
function majorityOf(count: number): number {
  return Math.floor(count / 2) + 1;
}

/**
 * Returns the largest index that a majority of `voters` has acknowledged. Without voters it returns Infinity, so that the
 * empty half of a joint membership has no effect. It uses insertion sort, which is O(n²) but fast for the seven or fewer
 * voters of a real cluster.
 *
 * @param acked - the index a voter has acknowledged; 0 when it never did
 */
export function majorityIndex(voters: readonly NodeId[], acked: (id: NodeId) => LogIndex): LogIndex {
  const count = voters.length;
  if (count === 0) {
    return Number.POSITIVE_INFINITY;
  }
  const ascending: LogIndex[] = [];
  for (const id of voters) {
    const index = acked(id);
    let at = ascending.length;
    ascending.push(index);
    while (at > 0 && ascending[at - 1]! > index) {
      ascending[at] = ascending[at - 1]!;
      at--;
    }
    ascending[at] = index;
  }
  return ascending[count - majorityOf(count)]!;
}

/**
 * The result of a vote among `voters`. Without voters it is won, so that an empty half has no effect.
 *
 * @param vote - the vote of a voter; undefined without a response
 */
export function majorityVote(
  voters: readonly NodeId[],
  vote: (id: NodeId) => boolean | undefined,
): VoteResult {
  let granted = 0;
  let missing = 0;
  for (const id of voters) {
    const answer = vote(id);
    if (answer === undefined) {
      missing++;
    } else if (answer) {
      granted++;
    }
  }
  const needed = voters.length === 0 ? 0 : majorityOf(voters.length);
  if (granted >= needed) {
    return "won";
  }
  return granted + missing >= needed ? "pending" : "lost";
}
