import { readFile } from "node:fs/promises";
import { get as getHttp, type IncomingMessage, type OutgoingHttpHeaders } from "node:http";
import { get as getHttps, type RequestOptions } from "node:https";
import { isIP } from "node:net";
import { pipeline } from "node:stream";
import { checkServerIdentity } from "node:tls";
import { createGunzip } from "node:zlib";
import { pemOf, textOf } from "@mon/config-file/text";
import { type Authorization, redactedUrl, type Secret, type Target, type TlsSettings } from "./target.ts";

/** A target's response with status 200. */
export interface ScrapeResponse {
  readonly contentType: string;
  /** The decompressed body. The connection is closed when the iteration ends. */
  readonly body: AsyncIterable<Buffer>;
}

/** Go's HTTP client has the same limit. */
const requestsMax = 10;
const redirectStatuses = new Set([301, 302, 303, 307, 308]);

/**
 * Requests a target's metrics, and follows redirects on the same host.
 *
 * @param signal - also ends the reading of the body
 * @throws if the request fails or the final status is not 200
 */
export async function requestMetrics(target: Target, signal: AbortSignal): Promise<ScrapeResponse> {
  const headers: OutgoingHttpHeaders = {
    accept: target.accept,
    "accept-encoding": target.acceptsGzip ? "gzip" : "identity",
    "user-agent": "mon-agent",
    "x-prometheus-scrape-timeout-seconds": String(target.timeoutMs / 1_000),
  };
  if (target.authorization !== undefined) headers.authorization = await authorizationOf(target.authorization);
  // Each request has its own connection: reusing one that the exporter is just closing would fail the scrape.
  const options: RequestOptions = { ...(await tlsOptionsOf(target.tls)), headers, signal, agent: false };
  let { url } = target;
  for (let requests = 0; requests < requestsMax; requests++) {
    const response = await get(url, options);
    if (response.statusCode === 200)
      return { contentType: response.headers["content-type"] ?? "", body: bodyOf(response) };
    response.destroy();
    const next = redirectOf(response, url, target);
    if (url.protocol === "https:" && next.protocol === "http:") delete headers.authorization;
    url = next;
  }
  throw new Error(`stopped after ${requestsMax} redirects`);
}

function get(url: URL, options: RequestOptions): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    (url.protocol === "https:" ? getHttps : getHttp)(url, options, resolve).on("error", reject);
  });
}

/** Returns the URL to request next. @throws if the response is not a redirect that may be followed */
function redirectOf({ statusCode = 0, headers }: IncomingMessage, url: URL, target: Target): URL {
  const next =
    redirectStatuses.has(statusCode) && headers.location ? URL.parse(headers.location, url.href) : null;
  if (next === null) throw new Error(`expected the status 200, got ${statusCode}`);
  if (!target.followsRedirects)
    throw new Error(`the target redirects to ${redactedUrl(next)}, but follow_redirects is false`);
  if (next.hostname !== url.hostname || !/^https?:$/.test(next.protocol))
    throw new Error(
      `the target redirects to ${redactedUrl(next)}, but only redirects on the same host are followed: scrape that address instead`,
    );
  return next;
}

function bodyOf(response: IncomingMessage): AsyncIterable<Buffer> {
  if (response.headers["content-encoding"] !== "gzip") return response;
  // An error of either stream reaches the reader of the last one.
  return pipeline(response, createGunzip(), () => {});
}

async function authorizationOf(authorization: Authorization): Promise<string> {
  if ("type" in authorization) return `${authorization.type} ${await secretText(authorization.credentials)}`;
  const pair = `${await secretText(authorization.username)}:${await secretText(authorization.password)}`;
  return `Basic ${Buffer.from(pair).toString("base64")}`;
}

async function secretText(secret: Secret | undefined): Promise<string> {
  if (secret === undefined) return "";
  return "text" in secret ? secret.text : textOf(await readFile(secret.file)).trim();
}

async function tlsOptionsOf(tls: TlsSettings): Promise<RequestOptions> {
  const options: RequestOptions = { minVersion: tls.minVersion, maxVersion: tls.maxVersion };
  if (tls.skipsVerification) options.rejectUnauthorized = false;
  for (const name of ["ca", "cert", "key"] as const) {
    const secret = tls[name];
    if (secret !== undefined)
      options[name] = "text" in secret ? secret.text : pemOf(await readFile(secret.file));
  }
  const { serverName } = tls;
  if (serverName === undefined) return options;
  // An IP address can be verified, but TLS does not allow it as the server name of the handshake.
  if (isIP(serverName) === 0) options.servername = serverName;
  else options.checkServerIdentity = (_, certificate) => checkServerIdentity(serverName, certificate);
  return options;
}
