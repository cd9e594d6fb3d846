import type { X509Certificate } from "node:crypto";
import type { Http2ServerRequest, Http2Session } from "node:http2";
import type { TLSSocket } from "node:tls";
import {
  type ContextKey,
  type ContextValues,
  createContextKey,
  createContextValues,
} from "@connectrpc/connect";
import { type NodeId, RaftError } from "@mon/raft";

/**
 * Decides whether a certificate belongs to a node. The chain has already been verified. The application chooses which field
 * identifies the node.
 *
 * It is called on both sides: for a client's certificate with the id that the client claims, and for a server's certificate
 * with the id of the node that was dialled.
 */
export type PeerVerifier = (certificate: X509Certificate, nodeId: NodeId) => boolean;

/** The certificate of the peer, if it has sent one. */
export const certificateKey: ContextKey<X509Certificate | undefined> = createContextKey<
  X509Certificate | undefined
>(undefined, { description: "the certificate of the peer" });

/**
 * Returns context values that carry the peer's certificate. Pass it to Connect as `contextValues` if you add the routes to
 * your own router. {@link ConnectTransport.mount} does this itself.
 */
export function peerContext(request: Pick<Http2ServerRequest, "stream">): ContextValues {
  // The session is undefined once it has ended.
  const { session } = request.stream;
  return createContextValues().set(certificateKey, session && certificateOf(session));
}

/** On a client's socket, Node returns the certificate only at the first call. */
const certificates = new WeakMap<Http2Session, X509Certificate | undefined>();

/** The certificate of the peer; undefined without one, without TLS, and after the session has ended. */
export function certificateOf(session: Http2Session): X509Certificate | undefined {
  if (session.destroyed || session.encrypted !== true) return undefined;
  // An encrypted session always has a TLS socket.
  if (!certificates.has(session))
    certificates.set(session, (session.socket as TLSSocket).getPeerX509Certificate());
  return certificates.get(session);
}

/** @throws {RaftError} RAFT_WRONG_NODE when there is a verifier and the certificate does not satisfy it */
export function assertCertificate(
  verifier: PeerVerifier | undefined,
  certificate: X509Certificate | undefined,
  nodeId: NodeId,
): void {
  if (verifier === undefined) return;
  if (certificate === undefined) {
    throw new RaftError("RAFT_WRONG_NODE", `${nodeId} shows no certificate`);
  }
  if (verifier(certificate, nodeId)) return;
  throw new RaftError(
    "RAFT_WRONG_NODE",
    `${nodeId} shows the certificate of ${certificate.subject?.replaceAll("\n", ", ")}`,
  );
}
