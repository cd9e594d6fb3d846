import type { IncomingMessage } from "node:http";
import type { Clock } from "@mon/base/internal";
import { InvalidInputError } from "@mon/base/internal";
import type { HttpClientConfig } from "@mon/config-file/internal";
import { oneLine, textOf } from "@mon/config-file/internal";
import { failureText, HttpClient, readBody } from "@mon/http-client/internal";
import type { Decoder } from "./decode.ts";

/** The limit of a response or JSON file. It holds several hundred thousand targets. */
export const documentBytesMax: number = 256 * 1_048_576;
const errorBytesMax = 65_536;
const errorLengthMax = 300;

/** A server of a {@link JsonApi}. */
export interface ApiEndpoint {
  /** The `http`, `https` or `unix` URL to which paths are appended. */
  readonly url: string;
  readonly http?: HttpClientConfig | undefined;
}

/** A GET request of a {@link JsonApi}. */
export interface ApiRequest {
  readonly path?: string;
  /** Parameters with an empty or undefined value are omitted. */
  readonly query?: Readonly<Record<string, string | readonly string[] | undefined>>;
  readonly headers?: Readonly<Record<string, string>>;
  /** The limit for the request and its whole response. Default: 60 s. */
  readonly timeoutMs?: number;
  readonly signal: AbortSignal;
}

/** Reads from an HTTP API within limits on time and size. Its errors name the URL, and contain no credentials. */
export class JsonApi {
  readonly #base: URL;
  readonly #origin: string;
  readonly #client: HttpClient;
  readonly #clock: Clock;

  constructor({ url, http }: ApiEndpoint, clock: Clock) {
    const socketPath = /^unix:\/\/(.+)/i.exec(url)?.[1];
    const base = URL.parse(socketPath === undefined ? url : "http://localhost");
    if (base === null) throw new InvalidInputError("the server's address is not a valid URL");
    this.#base = base;
    this.#origin = socketPath === undefined ? base.origin : `${url}:`;
    this.#client = new HttpClient(http, { socketPath, clock, keepsAlive: true });
    this.#clock = clock;
  }

  /** Requests and decodes a JSON document. */
  get<T>(request: ApiRequest, decode: Decoder<T>): Promise<T> {
    return this.stream(request, async (response) => decode(await readJson(response)));
  }

  /** Passes a response with the status 200 to `read`. */
  async stream<T>(request: ApiRequest, read: (response: IncomingMessage) => Promise<T>): Promise<T> {
    const { signal, timeoutMs = 60_000 } = request;
    signal.throwIfAborted();
    const url = this.#urlOf(request);
    const ended = new AbortController();
    const abort = (): void => ended.abort();
    signal.addEventListener("abort", abort);
    const timer = this.#clock.setTimeout(
      () => ended.abort(new Error(`timed out after ${timeoutMs / 1_000} s`)),
      timeoutMs,
    );
    const secrets: string[] = [];
    try {
      const response = await this.#client.request(url, {
        headers: {
          accept: "application/json",
          "accept-encoding": "gzip",
          "user-agent": "mon",
          ...request.headers,
        },
        signal: ended.signal,
        onSecret: (secret) => secrets.push(secret),
      });
      if (response.statusCode !== 200) throw new Error(await statusText(response, secrets));
      return await read(response);
    } catch (cause) {
      abort();
      throw new Error(`GET ${this.#origin}${url.pathname}: ${failureText(cause)}`, { cause });
    } finally {
      timer.cancel();
      signal.removeEventListener("abort", abort);
    }
  }

  close(): void {
    this.#client.close();
  }

  #urlOf({ path, query = {} }: ApiRequest): URL {
    const url = new URL(this.#base);
    if (path !== undefined) url.pathname = `${url.pathname.replace(/\/$/, "")}/${path}`;
    for (const [name, values] of Object.entries(query))
      for (const value of [values].flat()) if (value) url.searchParams.append(name, value);
    return url;
  }
}

/** Reads and parses the body of a response. */
export async function readJson(response: IncomingMessage): Promise<unknown> {
  return JSON.parse(textOf(await readBody(response, documentBytesMax)));
}

async function statusText(response: IncomingMessage, secrets: readonly string[]): Promise<string> {
  // The status is still worth reporting if the body is too long or incomplete.
  let text = await readBody(response, errorBytesMax).then(String, () => "");
  try {
    text = String(JSON.parse(text).message ?? text);
  } catch {
    // Kubernetes and Docker explain an error in JSON, and Consul in plain text.
  }
  for (const secret of secrets) text = text.replaceAll(secret, "<redacted>");
  const detail = oneLine(text.replace(/\s+/g, " ").trim().slice(0, errorLengthMax)).toWellFormed();
  return `HTTP ${response.statusCode}${detail && `: ${detail}`}`;
}
