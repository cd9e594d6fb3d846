import type { NodeId } from "./entry.ts";

/**
 * One step of a {@link ConfChange}:
 *
 * - `addVoter`: the node gets a vote; a learner is promoted;
 * - `addLearner`: the node receives the log without a vote; a voter is demoted;
 * - `remove`: the node leaves the cluster.
 */
export interface ConfChangeStep {
  readonly kind: "addVoter" | "addLearner" | "remove";
  readonly id: NodeId;
  /** Where the transport reaches an added node. Without it, a member keeps the address that it has. */
  readonly address?: string;
}

/** A change of membership. Its steps take effect together, for any number of voters; each node may occur once. */
export interface ConfChange {
  readonly steps: readonly ConfChangeStep[];
  /** When the change was requested, in milliseconds since the Unix epoch. For display only. */
  readonly timestampMs: number;
}
