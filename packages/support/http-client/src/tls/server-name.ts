import { X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import { checkServerIdentity, type PeerCertificate } from "node:tls";

/**
 * Checks that a certificate is for a name or address.
 * Node alone refuses a wildcard before a single label, such as `*.internal`, and some of its releases refuse IPv6 addresses.
 */
export function checkName(name: string, certificate: PeerCertificate): Error | undefined {
  const error = checkServerIdentity(name, certificate);
  if (error === undefined) return undefined;
  const parsed = new X509Certificate(certificate.raw);
  const match =
    isIP(name) === 0
      ? name.includes(".") &&
        parsed.checkHost(name.replace(/^[^.]*/, "*"), { subject: "never", wildcards: false })
      : parsed.checkIP(name.replace(/%.*/, ""));
  return match ? undefined : error;
}
