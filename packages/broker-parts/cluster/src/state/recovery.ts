import { type ClusterState, originOf } from "./cluster-state.ts";
import type { MemberFacts } from "./member.ts";
import { form } from "./membership.ts";

/** The broker that continues alone, and its new cluster. */
export interface Survivor {
  readonly member: MemberFacts;
  /** Distinguishes the new cluster from the one before, whose other members may be alive after all; never used twice. */
  readonly mark: string;
  readonly atMs: number;
}

/**
 * Epochs that are skipped. Lost members and clients may know newer rings than the survivor; without the gap its next ring would look
 * older than theirs.
 */
const epochLeap = 1_000;

/**
 * The state of a cluster in which one broker continues alone: it is the only member and has the whole ring, and tokens and parameters
 * stay. The cluster's id is the one before with the mark behind it, so that brokers of the cluster before are refused like any others.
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
