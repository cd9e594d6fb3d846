import { Authority, createKeyPair } from "@mon/certificates";

/** A certificate and its private key, both in PEM. */
export interface TestCertificate {
  readonly certificate: string;
  readonly key: string;
}

/** A certificate authority for TLS tests. */
export class TestAuthority {
  /** The authority's private key, in PEM. */
  readonly key: string;
  readonly #authority: Authority;
  readonly #validityMs: number;

  /**
   * @param name - the authority's common name
   * @param validityMs - how long the authority and its certificates are valid; one day by default
   */
  constructor(name: string = "mon test authority", validityMs: number = 86_400_000) {
    const { authority, privateKey } = Authority.create({ name, validityMs, nowMs: Date.now() });
    this.#authority = authority;
    this.#validityMs = validityMs;
    this.key = privateKey;
  }

  /** The authority's own certificate, in PEM. */
  get certificate(): string {
    return this.#authority.certificate;
  }

  /**
   * Issues a certificate, by default for localhost and 127.0.0.1.
   *
   * @param uri - an additional URI name, such as `spiffe://mon/broker/a`
   */
  issue(uri?: string, hosts: readonly string[] = ["localhost", "127.0.0.1"]): TestCertificate {
    const { publicKey, privateKey } = createKeyPair();
    const certificate = this.#authority.issue({
      publicKey,
      name: "localhost",
      uri,
      hosts,
      validityMs: this.#validityMs,
      nowMs: Date.now(),
    });
    return { certificate, key: privateKey };
  }
}
