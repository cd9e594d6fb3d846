import { readdirSync, readFileSync, realpathSync, statSync } from "node:fs";
import { join } from "node:path";
import { getCACertificates } from "node:tls";

/** Where the distributions keep their authorities. Go's crypto/x509 looks in the same places, and Node in only some of them. */
const bundles = [
  "/etc/ssl/certs/ca-certificates.crt",
  "/etc/pki/tls/certs/ca-bundle.crt",
  "/etc/ssl/ca-bundle.pem",
  "/etc/pki/tls/cacert.pem",
  "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
  "/etc/ssl/cert.pem",
];
const directories = ["/etc/ssl/certs", "/etc/pki/tls/certs"];

let authorities: string[] | undefined;

/** Returns the authorities of the system and of Node, which include `NODE_EXTRA_CA_CERTS`. They are read once. */
export function defaultAuthorities(): string[] {
  if (authorities !== undefined) return authorities;
  const hasKeyStore = process.platform === "darwin" || process.platform === "win32";
  const system = hasKeyStore ? getCACertificates("system") : authoritiesInFiles();
  // Most are in both lists, with different line lengths, and parsing them is slow.
  const distinct = new Map([...system, ...getCACertificates()].map((pem) => [pem.replace(/\s/g, ""), pem]));
  authorities = [...distinct.values()];
  return authorities;
}

/** Splits a PEM file, because OpenSSL ignores everything after a damaged certificate. */
export function certificatesOf(pem: string): string[] {
  return pem.match(/-----BEGIN [\w ]*CERTIFICATE-----[^-]+-----END [\w ]*CERTIFICATE-----/g) ?? [];
}

function authoritiesInFiles(): string[] {
  const { SSL_CERT_FILE, SSL_CERT_DIR } = process.env;
  const bundle = (SSL_CERT_FILE ? [SSL_CERT_FILE] : bundles).flatMap(regularFile).slice(0, 1);
  const others = (SSL_CERT_DIR ? SSL_CERT_DIR.split(":") : directories).flatMap((directory) =>
    ifReadable(() => readdirSync(directory)).flatMap((name) => regularFile(join(directory, name))),
  );
  return [...new Set([...bundle, ...others])].flatMap((file) =>
    ifReadable(() => certificatesOf(readFileSync(file, "latin1"))),
  );
}

function regularFile(path: string): string[] {
  return ifReadable(() => (statSync(path).isFile() ? [realpathSync.native(path)] : []));
}

function ifReadable(read: () => string[]): string[] {
  try {
    return read();
  } catch {
    // Each system has only some of the paths.
    return [];
  }
}
