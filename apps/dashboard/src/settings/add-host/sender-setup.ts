import type { GetEndpointsResponse } from "@mon/proto";

/** The programs for which the page shows a set-up. */
export const SENDERS = ["agent", "prometheus", "collector", "curl"] as const;
export type Sender = (typeof SENDERS)[number];

type Endpoints = Omit<GetEndpointsResponse, "$typeName">;

/** Where a sender connects. */
export interface Target {
  readonly url: string;
  /** Whether it is the page's own address, in front of the broker. */
  readonly isProxy: boolean;
  /** The certificate in PEM that the sender must trust; empty if the system's authorities have to do. */
  readonly authority: string;
}

const AUTHORITY_FILE = "mon-ca.pem";

/** Returns whether text is a host name or an IP address, and therefore safe in a command and in YAML. */
export function isHost(text: string): boolean {
  return /^[\w.-]+$/.test(text) || (/^[\da-f:.]+$/i.test(text) && URL.canParse(`http://[${text}]`));
}

/**
 * Returns the host by which senders most likely reach the broker. The browser's is known to work, unless it means only the user's own
 * machine or a proxy.
 *
 * @param pageUrl - the broker's address as the browser sees it
 */
export function defaultHost(endpoints: Endpoints, pageUrl: string): string {
  const page = new URL(pageUrl);
  const pageHost = page.hostname.replace(/^\[|\]$/g, "");
  const isUsable = !endpoints.isLoopback && !isLoopback(page) && isDirect(endpoints, page);
  return isUsable ? pageHost : (endpoints.hosts[0] ?? pageHost);
}

/** Returns where a sender connects. The agent needs the gRPC port, which a proxy of the page does not forward. */
export function targetOf(sender: Sender, endpoints: Endpoints, pageUrl: string, host: string): Target {
  const page = new URL(pageUrl);
  // Another port on loopback is a tunnel, which exists only on the user's machine.
  const isProxied = !isDirect(endpoints, page) && (page.pathname !== "/" || !isLoopback(page));
  if (isProxied && sender !== "agent") return { url: pageUrl, isProxy: true, authority: "" };
  const { hasTls, grpcPort, httpPort, authority } = endpoints;
  const url = `${hasTls ? "https" : "http"}://${host.includes(":") ? `[${host}]` : host}:${sender === "agent" ? grpcPort : httpPort}`;
  return { url, isProxy: false, authority };
}

/** Returns the command that saves the authority's certificate under the name that {@link setupOf} uses. */
export function authorityCommand({ authority }: Target): string {
  return `cat > ${AUTHORITY_FILE} <<'EOF'\n${authority.trim()}\nEOF`;
}

/** Returns the command or the configuration of a sender. @param token - null for a broker that needs none */
export function setupOf(sender: Sender, { url, authority }: Target, token: string | null): string {
  const withToken = (...parts: string[]): string[] => (token === null ? [] : parts);
  const withAuthority = (...parts: string[]): string[] => (authority === "" ? [] : parts);
  switch (sender) {
    case "agent":
      return [
        ...withToken(`MON_AGENT_TOKEN=${token}`),
        `mon-agent --broker '${url}'`,
        ...withAuthority(`--ca ${AUTHORITY_FILE}`),
      ].join(" ");
    case "prometheus":
      return [
        "remote_write:",
        `  - url: ${url}/api/v1/write`,
        ...withToken("    authorization:", `      credentials: ${token}`),
        ...withAuthority("    tls_config:", `      ca_file: ${AUTHORITY_FILE}`),
      ].join("\n");
    case "collector":
      return [
        "receivers:",
        "  hostmetrics:",
        "    collection_interval: 15s",
        "    scrapers: { cpu: {}, load: {}, memory: {}, disk: {}, filesystem: {}, network: {} }",
        "processors:",
        "  resourcedetection:",
        "    detectors: [system]",
        "exporters:",
        "  otlphttp:",
        `    endpoint: ${url}`,
        ...withToken("    headers:", `      Authorization: Bearer ${token}`),
        ...withAuthority("    tls:", `      ca_file: ${AUTHORITY_FILE}`),
        "service:",
        "  pipelines:",
        "    metrics:",
        "      receivers: [hostmetrics]",
        "      processors: [resourcedetection]",
        "      exporters: [otlphttp]",
      ].join("\n");
    case "curl":
      return [
        `curl '${url}/mon.v1.MonitorService/Push'`,
        ...withAuthority(`--cacert ${AUTHORITY_FILE}`),
        ...withToken(`-H 'authorization: Bearer ${token}'`),
        "-H 'content-type: application/json'",
        `-d '{"reports":[{"hostId":"web-1","timestampMs":"'$(date +%s)000'",\n  "samples":[{"name":"room_temperature_celsius","value":21.5,"kind":"KIND_GAUGE"}]}]}'`,
      ].join(" \\\n  ");
  }
}

function isDirect({ httpPort, hasTls }: Endpoints, page: URL): boolean {
  const isSecure = page.protocol === "https:";
  return (
    page.pathname === "/" && isSecure === hasTls && Number(page.port || (isSecure ? 443 : 80)) === httpPort
  );
}

function isLoopback({ hostname }: URL): boolean {
  return /^(localhost|127(\.\d+){3}|\[::1\])$/.test(hostname);
}
