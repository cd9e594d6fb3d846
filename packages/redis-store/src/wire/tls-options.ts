import { isIP } from "node:net";
import type { SecureContextOptions } from "node:tls";

/** TLS settings: certificates and keys in the form that `tls.connect` accepts. */
export interface TlsOptions
  extends Pick<SecureContextOptions, "ca" | "cert" | "key" | "passphrase" | "minVersion"> {
  /** The name that the server's certificate must have; by default the host that is connected to. */
  readonly servername?: string;
}

/**
 * Returns the TLS options for one host. It sets the server name (SNI), which Node does not do by default. Proxies route by that
 * name, and servers with several names use it to select a certificate.
 */
export function tlsOptionsTo(host: string, options: TlsOptions): TlsOptions {
  return isIP(host) === 0 ? { servername: host, ...options } : options;
}
