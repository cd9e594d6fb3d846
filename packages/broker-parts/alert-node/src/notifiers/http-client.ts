import type { HttpCredentials } from "@mon/config";
import { proxyFor } from "@mon/http-client";
import type { Dispatcher, default as Undici } from "undici";
import { authorizationOf } from "./authorization.ts";
import { redact } from "./redaction.ts";

const shownLengthMax = 300;

/** A request to a receiver. */
export interface HttpRequest {
  readonly method: "DELETE" | "GET" | "POST";
  readonly url: URL;
  /** A JSON document. */
  readonly body?: string | undefined;
  readonly headers?: Readonly<Record<string, string>>;
  readonly credentials?: HttpCredentials | undefined;
  /** Strings to redact if the response repeats them, in addition to the credentials. */
  readonly secrets?: readonly (string | undefined)[];
  /** The limit for the whole request, from connecting to the end of the response. */
  readonly timeoutMs: number;
  /** The rest of a longer response is not read. */
  readonly responseBytesMax: number;
}

/** The response to an {@link HttpRequest}. */
export interface HttpResponse {
  readonly status: number;
  /** Whether the status is 2xx. */
  readonly ok: boolean;
  readonly headers: Dispatcher.ResponseData["headers"];
  /** The body, up to the limit. It may contain secrets. */
  readonly text: string;
  /** The status and the start of the body on one line, without secrets. */
  readonly answer: string;
}

/**
 * Sends a request to a receiver, through the proxy that the environment names. It does not follow redirects. `fetch` is not used,
 * because it refuses the ports that browsers block, such as 6000 and 10080.
 *
 * Each request has its own connection, which is closed when the call ends. Notifications are too rare to gain from a pool.
 *
 * @throws when there is no complete response; the signal's reason when it is aborted
 */
export async function sendRequest(request: HttpRequest, signal?: AbortSignal): Promise<HttpResponse> {
  // A broker without HTTP receivers never loads the library.
  const { default: undici } = await import("undici");
  signal?.throwIfAborted();
  const { url, timeoutMs } = request;
  const proxy = proxyFor(url, process.env);
  const ended = new AbortController();
  const dispatcher = createDispatcher(undici, proxy, ended);
  const abort = (): void => ended.abort(signal?.reason);
  signal?.addEventListener("abort", abort);
  const timer = setTimeout(
    () => ended.abort(new Error(`the request to ${url.host} timed out after ${timeoutMs / 1_000} s`)),
    timeoutMs,
  );
  try {
    return await exchange(dispatcher, request);
  } catch (error) {
    const cause = ended.signal.reason ?? error;
    if (proxy === undefined || signal?.aborted) throw cause;
    throw new Error(`could not send through the proxy ${proxy.host}`, { cause });
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener("abort", abort);
    ended.abort();
  }
}

/** Creates the dispatcher for one request. Aborting `ended` fails the request, and destroys its sockets in any state. */
function createDispatcher(
  { Agent, Client, ProxyAgent }: typeof Undici,
  proxy: URL | undefined,
  ended: AbortController,
): Dispatcher {
  // undici applies a request's signal only once it is connected, so the sockets get the signal instead.
  const socket = { signal: ended.signal, timeout: 0 };
  // undici would reconnect in a tight loop to a proxy that closes the connection instead of responding to CONNECT.
  const factory = (origin: string | URL, options: object): Dispatcher =>
    new Client(origin, options).on("connectionError", (_origin, _targets, error) => ended.abort(error));
  const dispatcher =
    proxy === undefined
      ? new Agent({ connect: socket })
      : // Many proxies allow CONNECT only to port 443, so plain HTTP is forwarded without a tunnel.
        new ProxyAgent({
          uri: proxy.href,
          proxyTunnel: false,
          proxyTls: socket,
          requestTls: socket,
          factory,
        });
  ended.signal.addEventListener("abort", () => void dispatcher.destroy());
  return dispatcher;
}

async function exchange(dispatcher: Dispatcher, request: HttpRequest): Promise<HttpResponse> {
  const { method, url, body = null, credentials, secrets = [], responseBytesMax } = request;
  const authorization = authorizationOf(url, credentials);
  const response = await dispatcher.request({
    method,
    origin: url.origin,
    path: `${url.pathname}${url.search}`,
    headers: {
      accept: "*/*",
      "user-agent": "mon-broker",
      ...(body !== null && { "content-type": "application/json" }),
      ...(authorization && { authorization: authorization.header }),
      ...request.headers,
    },
    body,
  });
  const { statusCode: status, headers } = response;
  const text = await readStart(response.body, responseBytesMax);
  const answer = answerOf(status, redact(text, [...secrets, ...(authorization?.secrets ?? [])]));
  return { status, ok: status >= 200 && status < 300, headers, text, answer };
}

async function readStart(body: AsyncIterable<Uint8Array>, bytesMax: number): Promise<string> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of body) {
    chunks.push(chunk);
    bytes += chunk.length;
    if (bytes >= bytesMax) break;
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
