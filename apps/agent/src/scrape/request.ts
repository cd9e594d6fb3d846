import { decodedBody, HttpClient, redactedUrl } from "@mon/http-client";
import type { Target } from "./target.ts";

/** A target's response with status 200. */
export interface ScrapeResponse {
  readonly contentType: string;
  /** The decompressed body. The connection is closed when the iteration ends. */
  readonly body: AsyncIterable<Buffer>;
}

/** The targets of a job share a client, and with it an OAuth 2.0 token. */
const clients = new WeakMap<Target["http"], HttpClient>();

/**
 * Requests a target's metrics, and follows redirects on the same host.
 *
 * @param signal - also ends the reading of the body
 * @throws if the request fails or the final status is not 200
 */
export async function requestMetrics(target: Target, signal: AbortSignal): Promise<ScrapeResponse> {
  const headers = {
    accept: target.accept,
    "accept-encoding": target.acceptsGzip ? "gzip" : "identity",
    "user-agent": "mon-agent",
    "x-prometheus-scrape-timeout-seconds": String(target.timeoutMs / 1_000),
  };
  const client = clients.get(target.http) ?? createClient(target.http);
  clients.set(target.http, client);
  const response = await client.request(target.url, { headers, signal });
  if (response.statusCode === 200)
    return { contentType: response.headers["content-type"] ?? "", body: decodedBody(response) };
  response.destroy();
  throw new Error(`expected the status 200, got ${response.statusCode}`);
}

function createClient(config: Target["http"]): HttpClient {
  return new HttpClient(config, {
    redirectRefusal(next, previous) {
      const redirect = `the target redirects to ${redactedUrl(next)}`;
      if (config.followsRedirects === false) return `${redirect}, but follow_redirects is false`;
      if (next.hostname === previous.hostname) return undefined;
      return `${redirect}, but only redirects on the same host are followed: scrape that address instead`;
    },
  });
}
