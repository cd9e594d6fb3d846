import { X509Certificate } from "node:crypto";
import type { CertificateFacts } from "./facts.ts";

type Validity = Pick<CertificateFacts, "beginsAtMs" | "endsAtMs">;

const pemCertificate = /-----BEGIN CERTIFICATE-----.+?-----END CERTIFICATE-----/gs;

/** Files are asked about again and again, and replaced when they change. */
const known = new WeakMap<Buffer, readonly Validity[]>();

/** The certificates that a broker shows and trusts, PEM; undefined where there is no TLS. */
export interface ShownCertificates {
  /** At the ports for callers. */
  readonly callers: { readonly cert: Buffer; readonly clientCa: Buffer | undefined } | undefined;
  /** Among brokers. */
  readonly peers: { readonly cert: Buffer; readonly ca: Buffer } | undefined;
}

/** How long the certificates of a broker are valid. */
export function certificateFactsOf({ callers, peers }: ShownCertificates): CertificateFacts[] {
  return [
    ...firstToEnd("tls.certFile", callers?.cert),
    ...lastToEnd("tls.clientCaFile", callers?.clientCa),
    ...firstToEnd("cluster.tls.certFile", peers?.cert),
    ...lastToEnd("cluster.tls.caFile", peers?.ca),
  ];
}

/** A chain is good for as long as each of its certificates. */
function firstToEnd(key: string, pem: Buffer | undefined): CertificateFacts[] {
  return byEnd(pem)
    .slice(0, 1)
    .map((validity) => ({ key, ...validity }));
}

/** Of authorities the file has old and new ones while they are changed. */
function lastToEnd(key: string, pem: Buffer | undefined): CertificateFacts[] {
  return byEnd(pem)
    .slice(-1)
    .map((validity) => ({ key, ...validity }));
}

function byEnd(pem: Buffer | undefined): readonly Validity[] {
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
