import type { PeerCertificate } from "node:tls";

/** The codes with which Node and OpenSSL reject a certificate. */
const certificateCodes = /CERT|^UNABLE_TO_VERIFY_|^INVALID_(?:CA|PURPOSE)$/;

/** Whether an error, or one of its causes, is a failed check of a certificate. */
export function isCertificateError(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  return certificateCodes.test(String(Reflect.get(error, "code"))) || isCertificateError(error.cause);
}

/** Describes a certificate that lacks the expected name, with the remedies. Returns undefined for any other error. */
export function nameMismatchOf(error: Error): string | undefined {
  const { code, host, cert } = error as { code?: string; host?: string; cert?: Partial<PeerCertificate> };
  if (code !== "ERR_TLS_CERT_ALTNAME_INVALID") return undefined;
  const names = cert?.subjectaltname ?? cert?.subject?.CN ?? "no name";
  return `its certificate is for ${names}, which does not match ${host}: set store.redis.tls.servername to a name in the certificate, or have the servers announce such names`;
}
