import { X509Certificate } from "node:crypto";
import { isIP } from "node:net";

/** Matches names as browsers do: a star is a whole first label, and the subject of a certificate does not count. */
const browserRules = { subject: "never", partialWildcards: false, multiLabelWildcards: false } as const;

/**
 * The names under which the broker accepts requests. Any other name may belong to a foreign page that resolves it to this address to
 * get around the same-origin policy (DNS rebinding).
 */
export class OwnNames {
  readonly #machine: ReadonlySet<string>;
  #further: readonly string[] = [];
  #certificate: X509Certificate | undefined;

  /** @param machine - names of this machine */
  constructor(machine: readonly string[]) {
    this.#machine = new Set(["localhost", ...machine].map((name) => name.toLowerCase()));
  }

  /** Replaces the additional names, such as those of a proxy or a service. `*.` matches one label. */
  setFurther(names: readonly string[]): void {
    this.#further = names.map((name) => name.toLowerCase());
  }

  /**
   * Accepts the names in the first certificate of `pem` as `Host` values. They cannot be used for DNS rebinding, because an attacker's
   * domain is not in the broker's certificate.
   */
  setCertificate(pem: Buffer): void {
    this.#certificate = new X509Certificate(pem);
  }

  /** Whether requests with this `Host` header are accepted. */
  allowsHost(header: string): boolean {
    const name = nameOf(header);
    return (
      isIP(name) !== 0 ||
      this.#machine.has(name) ||
      this.#isFurther(name) ||
      this.#certificate?.checkHost(name, browserRules) !== undefined
    );
  }

  /**
   * Whether an `Origin` header is that of the broker's own console. Behind a proxy that rewrites the `Host`, the origin must be
   * one of the additional names.
   */
  allowsOrigin(origin: string, host: string | undefined): boolean {
    if (!URL.canParse(origin)) return false;
    const page = new URL(origin);
    return page.host === host?.toLowerCase() || this.#isFurther(page.hostname);
  }

  #isFurther(name: string): boolean {
    const rest = name.slice(name.indexOf("."));
    return this.#further.some((known) =>
      known.startsWith("*.") ? rest !== name && rest === known.slice(1) : known === name,
    );
  }
}

/** The name or address in a `Host` header, without port, brackets and trailing dot. */
function nameOf(header: string): string {
  return header
    .toLowerCase()
    .replace(/:\d+$/, "")
    .replace(/^\[(.*)\]$/, "$1")
    .replace(/(?<=.)\.$/, "");
}
