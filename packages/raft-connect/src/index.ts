/**
 * Transport for `@mon/raft`: `mon.v1.RaftService` over ConnectRPC and HTTP/2. One long-lived stream carries the messages
 * from one node to another; snapshots have connections of their own.
 *
 * {@link ConnectTransport} is both client and server: it connects to peers, and serves them on an HTTP/2 server that the
 * application provides.
 *
 * @packageDocumentation
 */

export { systemClock } from "@mon/base/node";
export { ConnectTransport, type ConnectTransportDeps, type LinkStatus } from "./connect-transport.ts";
export type { ConnectTransportOptions } from "./options.ts";
export { type PeerVerifier, peerContext } from "./peer-certificate.ts";
export { serverOptions } from "./server-sessions.ts";
