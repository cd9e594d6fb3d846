/** Exports for the other packages of mon. They are not part of the API, and any minor release may change them. */

export {
  callPeers,
  describePeerFailure,
  otherMembers,
  type PeerCluster,
  type PeerFailure,
  type Peers,
  peersOf,
} from "./peer-calls.ts";
export { type MemberGate, servePeers } from "./peer-service.ts";
export { decompressedBody, isBodyEncoding } from "./read-body.ts";
export type { RouteCall } from "./routes.ts";
export { acceptsGzip, gzipBytesMin, gzipOptions, sendBody } from "./send-body.ts";
