import { BlockList, isIP } from "node:net";
import { parseHostAndPort } from "@mon/base/address";

/** A proxy would connect to its own machine for these hosts. */
const localHosts = ["localhost", "127.0.0.1", "::1"];

/**
 * Returns the proxy for a URL from `HTTPS_PROXY`, `HTTP_PROXY` and `NO_PROXY`, or undefined for a direct connection.
 * undici's `EnvHttpProxyAgent` is not used, because it ignores address ranges in `NO_PROXY` and proxies `localhost`.
 *
 * @throws {RangeError} if the proxy's URL is invalid
 */
export function proxyFor(url: URL, env: NodeJS.ProcessEnv): URL | undefined {
  const variable = (name: string): string => (env[name] || env[name.toLowerCase()] || "").trim();
  const [name, defaultPort] = url.protocol === "https:" ? ["HTTPS_PROXY", 443] : ["HTTP_PROXY", 80];
  const value = variable(name);
  if (value === "") return undefined;
  const exceptions = [
    ...localHosts,
    ...variable("NO_PROXY")
      .toLowerCase()
      .split(/[\s,]+/),
  ];
  const [host, port] = [withoutBrackets(url.hostname), Number(url.port || defaultPort)];
  if (exceptions.some((entry) => entry !== "" && matches(entry, host, port))) return undefined;
  const proxy = URL.parse(value.includes("://") ? value : `http://${value}`);
  // The message omits the value, which may contain a password.
  if (proxy === null || !/^https?:$/.test(proxy.protocol))
    throw new RangeError(`${name} is not an http or https URL: correct it, or add ${host} to NO_PROXY`);
  return proxy;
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
