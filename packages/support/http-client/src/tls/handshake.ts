import { constants, hash } from "node:crypto";
import { once } from "node:events";
import { isIP, type Socket } from "node:net";
import tls, { type ConnectionOptions, type SecureContext } from "node:tls";
import type { TlsOptions } from "../secrets.ts";
import { certificatesOf, defaultAuthorities } from "./authorities.ts";
import { checkName } from "./server-name.ts";

/** A context with the default authorities takes about 100 ms to create, so the most recently used ones are kept. */
const contexts = new Map<string, SecureContext>();
const contextsMax = 128;

/** Returns a string that changes with the certificates and versions of the options. */
export function contextKeyOf({
  ca,
  cert,
  key,
  minVersion,
  maxVersion,
  rejectUnauthorized,
}: TlsOptions): string {
  return hash("sha256", [ca, cert, key, minVersion, maxVersion, rejectUnauthorized].map(String).join("\0"));
}

/**
 * Returns the options with which `tls.connect` accepts the servers that Go accepts. No default of the process is changed, so other
 * connections, such as those between brokers, are not affected.
 *
 * @param host - the name or address to verify, unless the options have a server name
 */
export function handshakeOptions(host: string, options: TlsOptions): ConnectionOptions {
  const name = (options.servername || host).replace(/\.$/, "");
  return {
    secureContext: contextOf(options),
    servername: isIP(name) === 0 ? name : "",
    checkServerIdentity: options.checkServerIdentity ?? ((_, certificate) => checkName(name, certificate)),
    ...(options.rejectUnauthorized === false && { rejectUnauthorized: false }),
  };
}

/** Starts TLS on a connection, and verifies the server. It closes the connection if that fails. */
export async function startTls(
  socket: Socket,
  host: string,
  options: TlsOptions,
  signal: AbortSignal,
): Promise<Socket> {
  let secure: Socket | undefined;
  try {
    // An error must not be unhandled before the caller has added its listener.
    secure = tls.connect({ ...handshakeOptions(host, options), host, socket }).on("error", () => {});
    await once(secure, "secureConnect", { signal });
    return secure;
  } catch (error) {
    secure?.destroy();
    socket.destroy();
    // Node's advice to use `--use-system-ca` does not apply.
    if (error instanceof Error) error.message = error.message.replace(/; if the root CA.*/, "");
    throw signal.reason ?? error;
  }
}

function contextOf(options: TlsOptions): SecureContext {
  const key = contextKeyOf(options);
  const context = contexts.get(key) ?? createContext(options);
  contexts.delete(key);
  contexts.set(key, context);
  if (contexts.size > contextsMax) contexts.delete(contexts.keys().next().value!);
  return context;
}

function createContext({
  ca,
  cert,
  key,
  minVersion,
  maxVersion,
  rejectUnauthorized,
}: TlsOptions): SecureContext {
  const verifies = rejectUnauthorized !== false;
  const authorities = ca ? certificatesOf(String(ca)) : verifies ? defaultAuthorities() : [];
  if (ca && verifies && authorities.length === 0)
    throw new Error(
      "the CA file has no certificate in PEM format; if it is DER, convert it with openssl x509 -inform der",
    );
  // Level 1 allows RSA keys of 1,024 bits, which newer releases of Node refuse. TLS before 1.2 works only at level 0.
  const securityLevel = minVersion === "TLSv1" || minVersion === "TLSv1.1" ? 0 : 1;
  return tls.createSecureContext({
    cert,
    key,
    minVersion,
    maxVersion,
    ca: authorities,
    // A trusted certificate ends the chain, even if it is an intermediate or the server's own.
    allowPartialTrustChain: true,
    // A level in Node's `--tls-cipher-list` takes precedence.
    ciphers:
      tls.DEFAULT_CIPHERS + (tls.DEFAULT_CIPHERS.includes("@SECLEVEL") ? "" : `:@SECLEVEL=${securityLevel}`),
    // Some appliances do not announce secure renegotiation (RFC 5746).
    secureOptions: constants.SSL_OP_LEGACY_SERVER_CONNECT,
  });
}
