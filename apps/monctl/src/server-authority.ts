import { X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import { connect, type DetailedPeerCertificate } from "node:tls";
import { MonctlError } from "./errors.ts";

/** Maximum length of a certificate chain, which guards against cycles. */
const chainMax = 8;

/**
 * Fetches the CA certificate from a server's TLS chain, and accepts it only if it has the expected fingerprint. This does not
 * authenticate the server: the caller must verify it against that CA on a new connection.
 *
 * @param fingerprint - SHA-256 of the CA certificate, in hexadecimal
 * @returns the CA certificate as PEM
 * @throws {MonctlError} MONCTL_UNREACHABLE, or MONCTL_UNAUTHORISED if the chain has no such certificate
 */
export async function authorityOf(url: URL, fingerprint: string, timeoutMs: number): Promise<string> {
  const host = url.hostname.replace(/^\[(.*)\]$/, "$1");
  const chain = await new Promise<X509Certificate[]>((resolve, reject) => {
    const fail = (why: string): void => {
      socket.destroy();
      reject(new MonctlError("MONCTL_UNREACHABLE", `cannot reach the broker at ${url.origin}: ${why}`));
    };
    const socket = connect({
      host,
      port: Number(url.port || 443),
      ...(isIP(host) === 0 && { servername: host }),
      ALPNProtocols: ["h2"],
      minVersion: "TLSv1.3",
      // Skipping verification is safe here: nothing is sent on this connection, and the CA is trusted only by its fingerprint.
      rejectUnauthorized: false,
    });
    socket.setTimeout(timeoutMs, () => fail(`no TLS connection within ${timeoutMs}ms`));
    socket.once("error", (error) => fail(error.message));
    socket.once("secureConnect", () => {
      const certificates = chainOf(socket.getPeerCertificate(true));
      // The broker has yet to receive the end of the handshake. It would report a destroyed connection as a failed handshake.
      socket.resume().end();
      resolve(certificates);
    });
  });
  const found = chain.find(
    (certificate) => certificate.fingerprint256.replaceAll(":", "").toLowerCase() === fingerprint,
  );
  if (found !== undefined) return found.toString();
  throw new MonctlError(
    "MONCTL_UNAUTHORISED",
    `${url.origin} presents a CA that does not match --ca-hash: it may not be the broker that it claims to be`,
  );
}

function chainOf(leaf: DetailedPeerCertificate): X509Certificate[] {
  const chain: X509Certificate[] = [];
  for (
    let next: DetailedPeerCertificate | undefined = leaf;
    next?.raw !== undefined && chain.length < chainMax;
  ) {
    chain.push(new X509Certificate(next.raw));
    const issuer: DetailedPeerCertificate | undefined = next.issuerCertificate;
    next = issuer === next ? undefined : issuer;
  }
  return chain;
}
