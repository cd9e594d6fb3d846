import { unescape as percentDecode } from "node:querystring";
import { type HttpCredentials, type HttpRequest, type HttpResponse, redact } from "@mon/alerts/internal";
import type { HttpClientConfig } from "@mon/config-file/internal";
import { failureText, HttpClient } from "@mon/http-client/internal";

export const userAgent = "mon-broker";
const shownLengthMax = 300;

/** A client lives as long as its configuration, because it caches the OAuth 2.0 token. */
const clients = new WeakMap<HttpClientConfig, HttpClient>();

/**
 * Sends a request to a receiver. Each request has its own connection, which is closed when the call ends. Notifications are too rare
 * to gain from a pool.
 *
 * @throws when there is no complete response; the signal's reason when it is aborted
 */
export async function sendRequest(request: HttpRequest, signal?: AbortSignal): Promise<HttpResponse> {
  signal?.throwIfAborted();
  const { url, timeoutMs, sendTimeoutMs = timeoutMs } = request;
  const ended = new AbortController();
  const abort = (): void => ended.abort(signal?.reason);
  signal?.addEventListener("abort", abort);
  const limit = (ms: number): NodeJS.Timeout =>
    setTimeout(
      () => ended.abort(new Error(`the request to ${url.host} timed out after ${ms / 1_000} s`)),
      ms,
    );
  const [timer, sendTimer] = [limit(timeoutMs), limit(sendTimeoutMs)];
  try {
    return await exchange(request, ended.signal, () => clearTimeout(sendTimer));
  } catch (error) {
    // The cause is left out, because the client's messages already include it.
    throw ended.signal.reason ?? new Error(failureText(error));
  } finally {
    clearTimeout(timer);
    clearTimeout(sendTimer);
    signal?.removeEventListener("abort", abort);
  }
}

async function exchange(
  request: HttpRequest,
  signal: AbortSignal,
  onSent: () => void,
): Promise<HttpResponse> {
  const { method, url, body, credentials = {}, http = defaultConfig(credentials) } = request;
  const client = clients.get(http) ?? new HttpClient(http);
  clients.set(http, client);
  const secrets = [...(request.secrets ?? [])];
  // Some services take an API key as the user name, without a password.
  if (!credentials.password && url.password === "")
    secrets.push(credentials.username, percentDecode(url.username));
  const response = await client.request(url, {
    method,
    headers: {
      accept: "*/*",
      "user-agent": userAgent,
      ...(body !== undefined && { "content-type": "application/json" }),
      ...request.headers,
    },
    body,
    signal,
    onSent,
    onSecret: (secret) => secrets.push(secret),
  });
  const { statusCode: status = 0, headers } = response;
  const text = await readStart(response, request);
  return {
    status,
    ok: status >= 200 && status < 300,
    headers,
    text,
    answer: answerOf(status, redact(text, secrets)),
  };
}

/** Redirects are not followed, because they would pass the message on to another server. */
function defaultConfig({ username, password = "", bearerToken }: HttpCredentials): HttpClientConfig {
  const basic =
    username === undefined ? undefined : { username: { text: username }, password: { text: password } };
  const authorization =
    bearerToken === undefined ? basic : { type: "Bearer", credentials: { text: bearerToken } };
  return { authorization, proxy: { fromEnvironment: true }, followsRedirects: false };
}

async function readStart(
  body: AsyncIterable<Uint8Array>,
  { responseBytesMax: bytesMax, acceptsCutBody }: HttpRequest,
): Promise<string> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  try {
    for await (const chunk of body) {
      chunks.push(chunk);
      bytes += chunk.length;
      if (bytes >= bytesMax) break;
    }
  } catch (error) {
    if (!acceptsCutBody) throw error;
  }
  return new TextDecoder().decode(Buffer.concat(chunks, Math.min(bytes, bytesMax)));
}

/** Describes a response on one line of bounded length. */
function answerOf(status: number, text: string): string {
  const line = text
    .replace(/[\s\p{Cc}]+/gu, " ")
    .trim()
    .slice(0, shownLengthMax)
    .toWellFormed();
  return `HTTP ${status}${line === "" ? "" : `: ${line}`}`;
}
