import { BlockList, isIP } from "node:net";
import { type HostAndPort, InvalidInputError, parseHostAndPort } from "@mon/base/internal";
import type { ProxyConfig } from "@mon/config-file/internal";

/** A proxy would connect to its own machine for these hosts. */
const localHosts = ["localhost", "127.0.0.1", "::1"];

/**
 * Returns the proxy for a URL from `HTTPS_PROXY`, `HTTP_PROXY` and `NO_PROXY`, or undefined for a direct connection.
 *
 * @throws {RangeError} if the proxy's URL is invalid
 */
export function proxyFor(url: URL, env: NodeJS.ProcessEnv): URL | undefined {
  const variable = (name: string): string => (env[name] || env[name.toLowerCase()] || "").trim();
  const name = url.protocol === "https:" ? "HTTPS_PROXY" : "HTTP_PROXY";
  const value = variable(name);
  if (value === "" || isExcepted(url, variable("NO_PROXY"))) return undefined;
  const proxy = URL.parse(value.includes("://") ? value : `http://${value}`);
  // The message omits the value, which may contain a password.
  if (proxy === null || !/^https?:$/.test(proxy.protocol))
    throw new InvalidInputError(
      `${name} is not an http or https URL: correct it, or add ${endpointOf(url).host} to NO_PROXY`,
    );
  return proxy;
}

/** Returns the proxy that a configuration selects for a URL. As in Prometheus, a proxy without `no_proxy` also serves `localhost`. */
export function configuredProxy(url: URL, config: ProxyConfig | undefined): URL | undefined {
  if (config?.fromEnvironment) return proxyFor(url, process.env);
  if (!config?.url || (config.noProxy && isExcepted(url, config.noProxy))) return undefined;
  const proxy = URL.parse(config.url);
  if (proxy?.host && /^(?:https?|socks5h?):$/.test(proxy.protocol)) return proxy;
  throw new InvalidInputError("proxy_url: expected a URL that starts with http://, https:// or socks5://");
}

/** Returns the host and port to connect to for an HTTP, HTTPS or SOCKS URL. */
export function endpointOf({ protocol, hostname, port }: URL): HostAndPort {
  const defaultPort = protocol === "http:" ? 80 : protocol === "https:" ? 443 : 1080;
  return { host: withoutBrackets(hostname), port: Number(port || defaultPort) };
}

function isExcepted(url: URL, noProxy: string): boolean {
  const { host, port } = endpointOf(url);
  const entries = [...localHosts, ...noProxy.toLowerCase().split(/[\s,]+/)];
  return entries.some((entry) => entry !== "" && matches(entry, host, port));
}

/** An entry of `NO_PROXY` is `*`, an address range, or an address or domain with an optional port. */
function matches(entry: string, host: string, port: number): boolean {
  if (entry === "*") return true;
  const [, network, prefixLength] = /^(.+)\/(\d+)$/.exec(entry) ?? [];
  if (network !== undefined) return isInRange(host, network, Number(prefixLength));
  const domain = entry.replace(/^\*?\./, "");
  const wanted = parseHostAndPort(domain) ?? { host: withoutBrackets(domain), port };
  return port === wanted.port && (host === wanted.host || host.endsWith(`.${wanted.host}`));
}

function isInRange(host: string, network: string, prefixLength: number): boolean {
  const version = isIP(network);
  if (version === 0 || version !== isIP(host) || prefixLength > (version === 4 ? 32 : 128)) return false;
  const family = version === 4 ? "ipv4" : "ipv6";
  const range = new BlockList();
  range.addSubnet(network, prefixLength, family);
  return range.check(host, family);
}

function withoutBrackets(host: string): string {
  return host.replace(/^\[(.*)\]$/, "$1");
}
