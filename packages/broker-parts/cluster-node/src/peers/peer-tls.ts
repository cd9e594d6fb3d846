import { X509Certificate } from "node:crypto";
import { checkServerIdentity, createSecureContext, type PeerCertificate } from "node:tls";
import { type ClusterState, certifiedNameOf, removedCertificate, uriOf } from "@mon/cluster";
import type { BrokerConfig } from "@mon/config";
import { assertUsable, readPem } from "@mon/runtime";

/** Certificate, key and authorities of a broker among brokers, PEM. */
export interface PeerTls {
  readonly cert: Buffer;
  readonly key: Buffer;
  readonly ca: Buffer;
}

/** What names a broker in its certificate, as a subject alternative name. */
function nameOf(nodeId: string): string {
  return `URI:${uriOf({ role: "peer", name: nodeId })}`;
}

/** Whether the subject alternative names of a certificate, as Node prints them, name a broker. */
export function namesBroker(subjectAltName: string | undefined, nodeId: string): boolean {
  const certified = certifiedNameOf(subjectAltName);
  return certified?.role === "peer" && certified.name === nodeId;
}

/** Why the certificate of a broker is refused that was removed from the cluster; undefined when it is not. */
export function certificateRefusal(
  certificate: X509Certificate | undefined,
  state: Pick<ClusterState, "removed">,
): string | undefined {
  if (certificate === undefined || state.removed === undefined) return undefined;
  const certified = certifiedNameOf(certificate.subjectAltName);
  if (certified?.role !== "peer") return undefined;
  return removedCertificate(state, {
    nodeId: certified.name,
    validFromMs: certificate.validFromDate.getTime(),
  });
}

/** Checks of a TLS server that it is the host, and the broker, that was meant; as the option of `tls.connect`. */
export function checkPeer(nodeId: string) {
  return (host: string, certificate: PeerCertificate): Error | undefined => {
    const error = checkServerIdentity(host, certificate);
    if (error !== undefined || namesBroker(certificate.subjectaltname, nodeId)) return error;
    return new Error(
      `the peer should be ${nodeId}, and shows the certificate of ${certificate.subjectaltname}`,
    );
  };
}

/**
 * As {@link checkPeer} for a broker that is asked before it is known which it is: by any of the names that a service has. That
 * it is one is enough, as all of them let others in.
 */
export function checkAnyBroker(_host: string, { subjectaltname }: PeerCertificate): Error | undefined {
  if (certifiedNameOf(subjectaltname)?.role === "peer") return undefined;
  return new Error(`the caller is no broker: it shows the certificate of ${subjectaltname}`);
}

/**
 * Reads what a broker shows other brokers.
 *
 * @returns undefined when there is to be no TLS between brokers
 * @throws {ConfigError} that names the key whose file cannot be used
 */
export function readPeerTls({
  nodeId,
  cluster,
}: Pick<BrokerConfig, "nodeId" | "cluster">): PeerTls | undefined {
  const { certFile, keyFile, caFile } = cluster.tls;
  if (certFile === undefined || keyFile === undefined || caFile === undefined) return undefined;
  const cert = readPem("cluster.tls.certFile", certFile);
  assertUsable("cluster.tls.certFile", certFile, "a file of certificates in PEM", () =>
    createSecureContext({ cert }),
  );
  const key = readPem("cluster.tls.keyFile", keyFile);
  assertUsable("cluster.tls.keyFile", keyFile, "the private key of cluster.tls.certFile in PEM", () =>
    createSecureContext({ cert, key }),
  );
  const ca = readPem("cluster.tls.caFile", caFile);
  assertUsable("cluster.tls.caFile", caFile, "a file of certificates in PEM", () => new X509Certificate(ca));
  assertUsable("cluster.tls.certFile", certFile, `a certificate that names ${nameOf(nodeId)}`, () => {
    const { subjectAltName } = new X509Certificate(cert);
    if (!namesBroker(subjectAltName, nodeId)) throw new Error(subjectAltName ?? "one without names");
  });
  return { cert, key, ca };
}
