import { type ClusterState, originOf } from "./cluster-state.ts";
import type { MemberFacts } from "./member.ts";
import { form } from "./membership.ts";

/** The broker that continues alone, and its new cluster. */
export interface Survivor {
  readonly member: MemberFacts;
  /** A unique suffix for the cluster id. It separates the new cluster from the old one, whose other members may still be alive. */
  readonly mark: string;
  readonly atMs: number;
}

/**
 * Epochs that are skipped. Lost members and clients may know newer rings than the survivor; without the gap its next ring would look
 * older than theirs.
 */
const epochLeap = 1_000;

/**
 * Returns the state in which one broker continues alone: it is the only member and owns the whole ring. Tokens and parameters are
 * kept. `mark` is appended to the cluster id, so that brokers of the old cluster are refused like those of any other cluster.
 */
export function recoveredState(state: ClusterState, { member, mark, atMs }: Survivor): ClusterState {
  const { clusterId, scope, parameters, ring, change } = state;
  const epoch = (change?.ring ?? ring).epoch + epochLeap;
  const without: ClusterState = {
    ...state,
    clusterId: "",
    members: new Map(),
    ring: { ...ring, epoch, members: [] },
    change: undefined,
    wishes: [],
    past: [],
  };
  const id = `${originOf(clusterId)}.${mark}`;
  return form(without, { kind: "form", clusterId: id, scope, member, parameters, atMs });
}
