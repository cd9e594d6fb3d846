import type { NodeId } from "../entry.ts";

/** Waits for a leader, or follows one. */
export interface Follower {
  readonly kind: "follower";
}

/** Requests votes as `candidate`, or pre-votes as `preCandidate`. */
export interface Candidate {
  readonly kind: "candidate" | "preCandidate";
  readonly votes: Map<NodeId, boolean>;
}

/** The role of a server (Figure 4). A learner is a follower without a vote in the membership. */
export type Role = Follower | Candidate | { readonly kind: "leader" };

/** The names of the roles. */
export type RoleName = Role["kind"];
