import { X509Certificate } from "node:crypto";
import type { CertificateFacts } from "./facts.ts";

type Validity = Pick<CertificateFacts, "beginsAtMs" | "endsAtMs">;

const pemCertificate = /-----BEGIN CERTIFICATE-----.+?-----END CERTIFICATE-----/gs;

/** Caches the parsed validity by PEM buffer. A changed file is read into a new buffer, so entries never become stale. */
const known = new WeakMap<Buffer, readonly Validity[]>();

/** The certificates that a broker presents and trusts, in PEM; undefined for ports without TLS. */
export interface ShownCertificates {
  /** The certificates of the client-facing ports. */
  readonly callers: { readonly cert: Buffer; readonly clientCa: Buffer | undefined } | undefined;
  /** The certificates of the peer port. */
  readonly peers: { readonly cert: Buffer; readonly ca: Buffer } | undefined;
}

/** How long the certificates of a broker are valid. */
export function certificateFactsOf({ callers, peers }: ShownCertificates): CertificateFacts[] {
  return [
    ...firstToExpire("tls.certFile", callers?.cert),
    ...lastToExpire("tls.clientCaFile", callers?.clientCa),
    ...firstToExpire("cluster.tls.certFile", peers?.cert),
    ...lastToExpire("cluster.tls.caFile", peers?.ca),
  ];
}

/** A chain is valid only until its first certificate expires. */
function firstToExpire(key: string, pem: Buffer | undefined): CertificateFacts[] {
  return byExpiry(pem)
    .slice(0, 1)
    .map((validity) => ({ key, ...validity }));
}

/** During a rotation a CA file holds both the old and the new authority, so the one that expires last counts. */
function lastToExpire(key: string, pem: Buffer | undefined): CertificateFacts[] {
  return byExpiry(pem)
    .slice(-1)
    .map((validity) => ({ key, ...validity }));
}

function byExpiry(pem: Buffer | undefined): readonly Validity[] {
  if (pem === undefined) return [];
  const before = known.get(pem);
  if (before !== undefined) return before;
  const found = (pem.toString("latin1").match(pemCertificate) ?? [])
    .map((text) => new X509Certificate(text))
    .map(({ validFrom, validTo }) => ({ beginsAtMs: Date.parse(validFrom), endsAtMs: Date.parse(validTo) }))
    .sort((a, b) => a.endsAtMs - b.endsAtMs);
  known.set(pem, found);
  return found;
}
