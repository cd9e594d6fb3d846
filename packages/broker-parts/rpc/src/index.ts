/**
 * What the ports of a broker are built from: listening, limits, callers, checked messages, gRPC framing.
 */

export { AddressLimit } from "./address-limit.ts";
export { type AuditEntry, AuditLog } from "./audit-log.ts";
export { refuseCall, refuseUnknown } from "./call-refusal.ts";
export { Caller, type CallerDeps } from "./caller.ts";
export {
  type BulkLimits,
  checkedHandler,
  decodedMessages,
  elementsMaxFor,
  type JsonDecoder,
  type MessageLimits,
  refusalOf,
} from "./checked-messages.ts";
export { allowSlowBody, answerClientErrors } from "./client-error.ts";
export { codeName } from "./code-name.ts";
export { ConcurrencyLimiter } from "./concurrency-limiter.ts";
export { answerByConnect } from "./connect-call.ts";
export { type Connection, connectionKey } from "./connection.ts";
export { connectionCut, isCutError } from "./cut-connection.ts";
export type { BrokerIdentity } from "./identity.ts";
export { listen } from "./listen.ts";
export { longAnswers } from "./long-answers.ts";
export { matcherMessages, matchersOf } from "./matcher-message.ts";
export { mediaTypeOf } from "./media-type.ts";
export { MessageBuffers } from "./message-buffers.ts";
export { MessageProgress } from "./message-progress.ts";
export { withHeaderLimits } from "./metadata-limit.ts";
export { type NodeRequest, type NodeResponse, pathOf } from "./node-request.ts";
export { durabilityMessage, outcomeMessage, reasonMessage } from "./outcome-message.ts";
export { HostPacker, type PackedHost, type PackedHosts, unpackHosts } from "./packed-hosts.ts";
export {
  callPeers,
  describePeerFailure,
  otherMembers,
  type PeerCluster,
  type PeerFailure,
  type Peers,
  peersOf,
} from "./peer-calls.ts";
export { peerMessageBytesMax } from "./peer-message.ts";
export { type MemberGate, servePeers } from "./peer-service.ts";
export { bodyTooLarge, decompressedBody, isBodyEncoding, readBody } from "./read-body.ts";
export { guardRequests } from "./request-guard.ts";
export { isOutOfRoom, Reservation } from "./reservation.ts";
export { methodsOf, type Route, type RouteCall, type Routes, routeOf } from "./routes.ts";
export { sampleMessage } from "./sample-message.ts";
export { acceptsGzip, gzipBytesMin, gzipOptions, sendBody } from "./send-body.ts";
export { SessionGuard, type SessionLimits, sessionLimits } from "./session-guard.ts";
export { socketOf } from "./session-socket.ts";
export { stopping } from "./stopping.ts";
export { WatchHub } from "./watch-hub.ts";
export type { Sighting } from "./watcher.ts";
