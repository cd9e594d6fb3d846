/**
 * The settings of an HTTP client, as Prometheus and Alertmanager define them. `@mon/http-client` sends requests with them.
 *
 * @packageDocumentation
 */

/** A value from the configuration, or the file that holds it. A file is read on each use, so that it can be rotated. */
export type Secret = { readonly text: string } | { readonly file: string };

/** The source of the `Authorization` header. */
export type Authorization =
  | { readonly username: Secret | undefined; readonly password: Secret | undefined }
  | { readonly type: string; readonly credentials: Secret | undefined };

/** A version of TLS, as Node names it. */
export type TlsVersion = "TLSv1" | "TLSv1.1" | "TLSv1.2" | "TLSv1.3";

/** A `tls_config`. Certificates and the key are in PEM. */
export interface TlsConfig {
  /** The trusted authorities. Default: Node's. */
  readonly ca?: Secret | undefined;
  readonly cert?: Secret | undefined;
  readonly key?: Secret | undefined;
  /** The name that the server's certificate must have. Default: the URL's host. */
  readonly serverName?: string | undefined;
  readonly skipsVerification?: boolean | undefined;
  readonly minVersion?: TlsVersion | undefined;
  readonly maxVersion?: TlsVersion | undefined;
}

/** The proxy through which requests are sent. */
export interface ProxyConfig {
  /** An `http`, `https` or `socks5` URL, which may have a user name and password. */
  readonly url?: string | undefined;
  /** The domains, addresses and address ranges that bypass `url`, separated by commas. */
  readonly noProxy?: string | undefined;
  /** Whether `HTTP_PROXY`, `HTTPS_PROXY` and `NO_PROXY` apply instead. */
  readonly fromEnvironment?: boolean | undefined;
  /** Headers for `CONNECT` requests. */
  readonly connectHeaders?: Readonly<Record<string, string[]>> | undefined;
}

/** The client credentials grant of OAuth 2.0. Its `tls` and `proxy` apply to the requests for tokens. */
export interface OAuth2Config {
  readonly clientId: string;
  readonly clientSecret?: Secret | undefined;
  readonly tokenUrl: string;
  readonly scopes?: readonly string[] | undefined;
  readonly endpointParams?: Readonly<Record<string, string>> | undefined;
  readonly tls?: TlsConfig | undefined;
  readonly proxy?: ProxyConfig | undefined;
}

/** How requests are sent. It is plain data, so two configurations can be compared as JSON. */
export interface HttpClientConfig {
  readonly authorization?: Authorization | undefined;
  /** Takes precedence over `authorization`. */
  readonly oauth2?: OAuth2Config | undefined;
  readonly tls?: TlsConfig | undefined;
  /** The values of additional headers, by name. */
  readonly headers?: Readonly<Record<string, readonly Secret[]>> | undefined;
  /** Default: direct connections. */
  readonly proxy?: ProxyConfig | undefined;
  /** Default: true. */
  readonly followsRedirects?: boolean | undefined;
}
