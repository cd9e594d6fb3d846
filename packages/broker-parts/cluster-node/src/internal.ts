/** Exports for the other packages of mon. They are not part of the API, and any minor release may change them. */

export { Consensus } from "./agreement/consensus.ts";
export { ClusterMember } from "./cluster-member.ts";
