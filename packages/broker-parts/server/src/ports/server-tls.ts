import type { SecureContextOptions, Server, TlsOptions } from "node:tls";

/** The certificates of the client-facing ports, in PEM. */
export interface TlsFiles {
  readonly cert: Buffer;
  readonly key: Buffer;
  /** The authority for client certificates; undefined if none are requested. */
  readonly clientCa: Buffer | undefined;
}

/** TLS options for callers. A caller without a valid client certificate may connect, and needs a token. */
export function tlsServerOptions(tls: TlsFiles): TlsOptions {
  return {
    ...contextOptions(tls),
    requestCert: tls.clientCa !== undefined,
    rejectUnauthorized: false,
    handshakeTimeout: 10_000,
  };
}

/** Replaces the certificates of a server from its next connection on. */
export function renewCertificates(server: unknown, tls: TlsFiles): void {
  // Node's secure servers are all TLS servers, whatever their protocol.
  (server as Server).setSecureContext(contextOptions(tls));
}

function contextOptions({ cert, key, clientCa }: TlsFiles): SecureContextOptions {
  return { cert, key, minVersion: "TLSv1.3", ...(clientCa !== undefined && { ca: clientCa }) };
}
