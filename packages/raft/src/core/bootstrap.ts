import { assertAddress } from "../arguments.ts";
import { type ConfState, emptyConfState, encodeConfState } from "../conf-state.ts";
import type { NodeId } from "../entry.ts";
import type { LogBatch } from "../log-store.ts";
import { applyChange } from "./confchange/changer.ts";

/**
 * The first append to the empty logs of a new cluster: one committed entry with its members. All founding members must use the
 * same. Later members start with an empty log and receive this entry from the leader.
 *
 * @throws {RaftError} RAFT_CHANGE_REFUSED when there is no voter or a node occurs twice
 */
export function bootstrapBatch(
  voters: readonly NodeId[],
  learners: readonly NodeId[] = [],
  addresses: Readonly<Record<NodeId, string>> = {},
): LogBatch {
  for (const [id, address] of Object.entries(addresses)) {
    assertAddress(address);
    if (!voters.includes(id) && !learners.includes(id)) {
      throw new RangeError(`${id} has an address, but is not one of the first members`);
    }
  }
  const conf: ConfState = {
    ...applyChange(emptyConfState, {
      steps: [
        ...voters.map((id) => ({ kind: "addVoter" as const, id })),
        ...learners.map((id) => ({ kind: "addLearner" as const, id })),
      ],
      timestampMs: 0,
    }),
    votersOutgoing: [],
    learnersNext: [],
    addresses,
  };
  const entry = { index: 1, term: 1, type: "config", data: encodeConfState(conf), timestampMs: 0 } as const;
  return {
    hardState: { term: 1, votedFor: undefined, commit: 1 },
    reset: undefined,
    entries: [entry],
  };
}
