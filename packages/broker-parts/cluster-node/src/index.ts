/**
 * The cluster code that every broker loads, even a standalone one. `@mon/cluster-node/member` has the code that only members run.
 */

export { createEnrollPeerService, createEnrollService } from "./access/enroll-service.ts";
export { Enrolment } from "./access/enrolment.ts";
export { createTokenService } from "./access/token-service.ts";
export { Consensus } from "./agreement/consensus.ts";
export { ClusterMember } from "./cluster-member.ts";
export { CopySize } from "./copies/copy-size.ts";
export { ClusterStartError } from "./joining/cluster-start-error.ts";
export { configuredRing } from "./joining/configured-ring.ts";
export { IdentityFile } from "./joining/identity-file.ts";
export { createClusterService } from "./members/cluster-service.ts";
export { type PeerTls, readPeerTls } from "./peers/peer-tls.ts";
export { OwnLoad } from "./scaling/own-load.ts";
export { createScalingService } from "./scaling/scaling-service.ts";
