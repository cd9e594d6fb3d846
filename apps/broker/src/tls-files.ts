import { createPrivateKey, X509Certificate } from "node:crypto";
import { createSecureContext } from "node:tls";
import type { BrokerConfig } from "@mon/config";
import { assertUsable, readPem } from "@mon/runtime";
import type { TlsFiles } from "@mon/server";

/**
 * Reads the certificate and key of the client ports, checks that they match, and reads the CA for client certificates.
 *
 * @returns undefined if TLS is not configured
 * @throws {ConfigError} that names the key whose file cannot be used
 */
export function readTlsFiles({ tls }: Pick<BrokerConfig, "tls">): TlsFiles | undefined {
  if (tls.certFile === undefined || tls.keyFile === undefined) return undefined;
  const cert = readPem("tls.certFile", tls.certFile);
  const key = readPem("tls.keyFile", tls.keyFile);
  assertUsable("tls.certFile", tls.certFile, "a file of certificates in PEM", () =>
    createSecureContext({ cert }),
  );
  assertUsable("tls.keyFile", tls.keyFile, "a file of a private key in PEM", () => createPrivateKey(key));
  assertUsable("tls.keyFile", tls.keyFile, "the private key of tls.certFile", () =>
    createSecureContext({ cert, key }),
  );
  return { cert, key, clientCa: readClientCa(tls.clientCaFile) };
}

function readClientCa(file: string | undefined): Buffer | undefined {
  if (file === undefined) return undefined;
  const clientCa = readPem("tls.clientCaFile", file);
  assertUsable(
    "tls.clientCaFile",
    file,
    "a file of certificates in PEM",
    () => new X509Certificate(clientCa),
  );
  return clientCa;
}
