/** Exports for the other packages of mon. They are not part of the API, and any minor release may change them. */
export { type ClusterLosses, LossAudit, lossOfMembers } from "./loss-audit.ts";
export { lostCopyIn } from "./lost-data.ts";
