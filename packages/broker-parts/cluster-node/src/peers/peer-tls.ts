import { X509Certificate } from "node:crypto";
import { checkServerIdentity, createSecureContext, type PeerCertificate } from "node:tls";
import { type ClusterState, certifiedNameOf, removedCertificate, uriOf } from "@mon/cluster";
import type { BrokerConfig } from "@mon/config";
import { assertUsable, readPem } from "@mon/runtime";

/** A broker's certificate, key and trusted authorities for peer connections, in PEM. */
export interface PeerTls {
  readonly cert: Buffer;
  readonly key: Buffer;
  readonly ca: Buffer;
}

/** Returns the subject alternative name that identifies a broker in its certificate. */
function nameOf(nodeId: string): string {
  return `URI:${uriOf({ role: "peer", name: nodeId })}`;
}

/** Whether the subject alternative names of a certificate, as Node prints them, name a broker. */
export function namesBroker(subjectAltName: string | undefined, nodeId: string): boolean {
  const certified = certifiedNameOf(subjectAltName);
  return certified?.role === "peer" && certified.name === nodeId;
}

/** Returns the reason to refuse the certificate of a removed broker, or undefined if it is acceptable. */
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

/** Returns a `checkServerIdentity` for `tls.connect` that verifies both the host name and the broker's id. */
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
 * Like {@link checkPeer}, for a broker whose id is not known yet, and which may be reached under any name of a service. Any
 * broker's certificate is accepted, because every member can admit a new one.
 */
export function checkAnyBroker(_host: string, { subjectaltname }: PeerCertificate): Error | undefined {
  if (certifiedNameOf(subjectaltname)?.role === "peer") return undefined;
  return new Error(`the peer is not a broker: it shows the certificate of ${subjectaltname}`);
}

/**
 * Reads the TLS files for peer connections.
 *
 * @returns undefined if TLS between brokers is not configured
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
