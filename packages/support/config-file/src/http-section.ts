import type { ConfigSection } from "./config-section.ts";
import type {
  Authorization,
  HttpClientConfig,
  OAuth2Config,
  ProxyConfig,
  Secret,
  TlsConfig,
  TlsVersion,
} from "./http.ts";

const tlsVersions = { TLS10: "TLSv1", TLS11: "TLSv1.1", TLS12: "TLSv1.2", TLS13: "TLSv1.3" } as const;

/** The headers that Prometheus does not allow in `http_headers`. */
const reservedHeader =
  /^(accept-encoding|(proxy-)?authorization|connection|content-(encoding|length|type)|host|keep-alive|(proxy|www)-authenticate|user-agent|x-prometheus-scrape-timeout-seconds)$/i;

/** The fields of `oauth2` that only the JWT bearer grant uses. */
const jwtFields = [
  "client_certificate_key",
  "client_certificate_key_file",
  "client_certificate_key_id",
  "client_certificate_key_ref",
  "signature_algorithm",
  "iss",
  "audience",
  "claims",
];

/**
 * Reads the fields that configure an HTTP client from a job, a discovery entry or an `http_config`. The caller checks the section's
 * other fields.
 *
 * @throws {RangeError} that names the field
 * @see https://prometheus.io/docs/prometheus/latest/configuration/configuration/#http_config
 */
export function readHttpClientConfig(section: ConfigSection): HttpClientConfig {
  if (section.boolean("enable_http2", false)) section.note("differs", "enable_http2", "mon uses HTTP/1.1");
  const [method, second] = [
    ...["basic_auth", "authorization", "oauth2"].filter((name) => section.raw(name) !== null),
    ...["bearer_token", "bearer_token_file"].filter((name) => section.string(name) !== ""),
  ];
  if (second !== undefined) throw section.error(second, `it cannot be combined with ${method}; remove one`);
  return {
    authorization:
      method === undefined || method === "oauth2" ? undefined : readAuthorization(section, method),
    oauth2: method === "oauth2" ? readOAuth2(section.section(method)) : undefined,
    tls: readTlsConfig(section.section("tls_config")),
    headers: readHeaders(section.section("http_headers")),
    proxy: readProxy(section),
    followsRedirects: section.boolean("follow_redirects", true),
  };
}

/** Reads a `tls_config` section. */
export function readTlsConfig(section: ConfigSection): TlsConfig {
  const version = (name: string): TlsVersion | undefined => {
    const choice = section.choice(name, ["TLS10", "TLS11", "TLS12", "TLS13"]);
    return choice && tlsVersions[choice];
  };
  const tls: TlsConfig = {
    ca: readSecret(section, "ca"),
    cert: readSecret(section, "cert"),
    key: readSecret(section, "key"),
    serverName: section.string("server_name") || undefined,
    skipsVerification: section.boolean("insecure_skip_verify", false),
    minVersion: version("min_version"),
    maxVersion: version("max_version"),
  };
  section.refuseUnread();
  if ((tls.cert === undefined) !== (tls.key === undefined))
    throw section.error(
      tls.cert ? "key_file" : "cert_file",
      "a client certificate needs both a certificate and a key",
    );
  return tls;
}

/** Reads a value that is either in the field `name` or in the file of the field `name_file`. */
export function readSecret(section: ConfigSection, name: string): Secret | undefined {
  section.skip("unsupported", `${name}_ref`, `mon has no secret manager; use ${name}_file`);
  const text = section.string(name);
  const file = section.file(`${name}_file`);
  if (file === undefined) return text === "" ? undefined : { text };
  if (text !== "") throw section.error(`${name}_file`, `it cannot be combined with ${name}; remove one`);
  return { file };
}

/** Reads a required URL. The error omits the value, which may contain a password. */
export function readUrl(
  section: ConfigSection,
  name: string,
  schemes: readonly string[] = ["http", "https"],
): string {
  const text = section.string(name);
  const prefixes = schemes.map((scheme) => `${scheme}://`);
  if (URL.canParse(text) && prefixes.some((prefix) => text.toLowerCase().startsWith(prefix))) return text;
  throw section.error(name, `expected a URL that starts with ${prefixes.join(" or ")}`);
}

function readAuthorization(parent: ConfigSection, method: string): Authorization {
  if (method.startsWith("bearer_token"))
    return { type: "Bearer", credentials: readSecret(parent, "bearer_token") };
  const section = parent.section(method);
  const authorization: Authorization =
    method === "basic_auth"
      ? { username: readSecret(section, "username"), password: readSecret(section, "password") }
      : { type: section.string("type").trim() || "Bearer", credentials: readSecret(section, "credentials") };
  section.refuseUnread();
  if ("type" in authorization && authorization.type.toLowerCase() === "basic")
    throw section.error("type", "use basic_auth for basic authentication");
  return authorization;
}

function readOAuth2(section: ConfigSection): OAuth2Config {
  const config: OAuth2Config = {
    clientId: section.string("client_id"),
    clientSecret: readSecret(section, "client_secret"),
    tokenUrl: readUrl(section, "token_url"),
    scopes: section.strings("scopes"),
    endpointParams: Object.fromEntries(section.stringMap("endpoint_params")),
    tls: readTlsConfig(section.section("tls_config")),
    proxy: readProxy(section),
  };
  if (!["", "client_credentials"].includes(section.string("grant_type")))
    section.note("unsupported", "grant_type", "mon supports only the grant client_credentials");
  for (const name of jwtFields) section.skip("differs", name, "the grant client_credentials does not use it");
  section.refuseUnread();
  if (config.clientId === "") throw section.error("client_id", "this field is required");
  return config;
}

function readHeaders(section: ConfigSection): HttpClientConfig["headers"] {
  const entries = section.names.map((name): [string, Secret[]] => {
    if (reservedHeader.test(name)) throw section.error(name, "this header cannot be set; remove it");
    if (!/^[\w!#$%&'*+.^`|~-]+$/.test(name)) throw section.error(name, "this is not a valid header name");
    const header = section.section(name);
    const texts = [...header.strings("values"), ...header.strings("secrets")].map((text) => ({ text }));
    const files = header.files("files").map((file) => ({ file }));
    header.refuseUnread();
    return [name, [...texts, ...files]];
  });
  return entries.length === 0 ? undefined : Object.fromEntries(entries);
}

function readProxy(section: ConfigSection): ProxyConfig | undefined {
  const url = section.string("proxy_url");
  // Prometheus and Alertmanager accept such a file too, and fail only the requests that need the proxy.
  if (url !== "" && !(URL.canParse(url) && /^(?:https?|socks5h?):\/\//i.test(url)))
    section.note(
      "warning",
      "proxy_url",
      "requests will fail, because this is not a URL that starts with http://, https:// or socks5://",
    );
  const noProxy = section.string("no_proxy");
  const fromEnvironment = section.boolean("proxy_from_environment", false);
  const headers = section.section("proxy_connect_header");
  const connectHeaders = Object.fromEntries(headers.names.map((name) => [name, headers.strings(name)]));
  if (fromEnvironment && url !== "")
    throw section.error("proxy_from_environment", "it cannot be combined with proxy_url; remove one");
  if (url !== "") return { url, noProxy, connectHeaders };
  if (noProxy !== "") throw section.error("no_proxy", "it requires proxy_url");
  if (fromEnvironment) return { fromEnvironment, connectHeaders };
  if (headers.names.length > 0)
    throw section.error("proxy_connect_header", "it requires proxy_url or proxy_from_environment");
  return undefined;
}
