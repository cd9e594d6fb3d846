import { X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import type { MessageInitShape } from "@bufbuild/protobuf";
import { isLoopback } from "@mon/config";
import type { GetEndpointsResponseSchema } from "@mon/proto";

/** The addresses and certificates of the client-facing ports. */
export interface Listener {
  /** The value of `listen.address`. */
  readonly address: string;
  readonly grpcPort: number;
  readonly httpPort: number;
  /** The names and addresses of this machine, the preferred one first. */
  readonly machineHosts: readonly string[];
  /** The ports' certificate chain in PEM; undefined without TLS. */
  readonly certificate: Buffer | undefined;
  /** Candidates for the authority that signed the certificate, in PEM. */
  readonly authorities: readonly Buffer[];
}

const everyAddress = new Set(["0.0.0.0", "::"]);

/** Describes how senders reach a listener. */
export function endpointsOf(listener: Listener): MessageInitShape<typeof GetEndpointsResponseSchema> {
  const { address, grpcPort, httpPort, machineHosts, authorities } = listener;
  const hosts = everyAddress.has(address) ? machineHosts : [address];
  const ports = { grpcPort, httpPort, isLoopback: isLoopback(address) };
  if (listener.certificate === undefined) return { ...ports, hosts: [...new Set(hosts)] };

  const certificate = new X509Certificate(listener.certificate);
  const certified = [...new Set([...hosts, ...namesIn(certificate)])].filter((host) =>
    isIP(host) === 0 ? certificate.checkHost(host) : certificate.checkIP(host),
  );
  const isReachable = (host: string): number => Number(isLoopback(host) === ports.isLoopback);
  // A self-signed certificate is its own authority.
  const authority = [...authorities.map((pem) => new X509Certificate(pem)), certificate].find(
    ({ publicKey }) => certificate.verify(publicKey),
  );
  return {
    ...ports,
    hosts: certified.sort((a, b) => isReachable(b) - isReachable(a)),
    hasTls: true,
    authority: authority?.toString() ?? "",
  };
}

/** Returns the host names and addresses of a certificate, without wildcards. */
function namesIn({ subjectAltName = "" }: X509Certificate): string[] {
  return subjectAltName.split(", ").flatMap((name) => /^(?:DNS|IP Address):([^*"]+)$/.exec(name)?.[1] ?? []);
}
