import type { IncomingMessage, OutgoingHttpHeaders } from "node:http";
import type { Clock } from "@mon/base/internal";
import type { HttpClientConfig } from "@mon/config-file/internal";
import { TokenSource } from "./oauth2.ts";
import { basicCredentials, secretText, userOf } from "./secrets.ts";
import { Transport, type TransportOptions } from "./transport.ts";

/** The settings of an {@link HttpClient} that its program chooses, and not the configuration file. */
export interface HttpClientOptions extends TransportOptions {
  /** Called for each redirect, also if redirects are off. If it returns a message, the request fails with that message. */
  readonly redirectRefusal?: (next: URL, previous: URL) => string | undefined;
  /** Decides when OAuth 2.0 tokens expire. Default: the system's clock. */
  readonly clock?: Pick<Clock, "now">;
}

/** A request of an {@link HttpClient}. */
export interface HttpRequest {
  /** Default: `GET`. */
  readonly method?: string;
  /** Headers with names in lower case. They take precedence over the configured ones. */
  readonly headers?: OutgoingHttpHeaders;
  readonly body?: string | Uint8Array | undefined;
  /** Ends the request and the reading of its response. The client has no timeout of its own. */
  readonly signal: AbortSignal;
  /** Called with each credential that the client adds, so that the caller can redact a response that repeats it. */
  readonly onSecret?: (text: string) => void;
  /** Called when a connection exists and the request has been written to it. */
  readonly onSent?: () => void;
}

/** Go's HTTP client has the same limit. */
const requestsMax = 10;
const redirectStatuses = new Set([301, 302, 303, 307, 308]);

/** Sends HTTP/1.1 requests with the credentials, TLS settings and proxy of a configuration. Requests may run concurrently. */
export class HttpClient {
  readonly #config: HttpClientConfig;
  readonly #options: HttpClientOptions;
  readonly #transport: Transport;
  readonly #tokens: TokenSource | undefined;

  constructor(config: HttpClientConfig = {}, options: HttpClientOptions = {}) {
    this.#config = config;
    this.#options = options;
    this.#transport = new Transport(config, options);
    this.#tokens = config.oauth2 && new TokenSource(config.oauth2, options.clock ?? Date);
  }

  /**
   * Sends a request and follows redirects. Credentials and configured headers do not follow a redirect to another host, or from
   * HTTPS to HTTP.
   *
   * @returns the response, whatever its status; the caller must read or destroy it
   * @throws if a file of the configuration cannot be read, or there is no response
   */
  async request(url: URL, request: HttpRequest): Promise<IncomingMessage> {
    const { signal, onSent } = request;
    let { method = "GET", body } = request;
    const configured = await this.#configuredHeaders(url, request);
    const headers = { ...configured, ...request.headers };
    let current = url;
    for (let requests = 0; requests < requestsMax; requests++) {
      const response = await this.#transport.send(current, { method, headers, body, signal, onSent });
      const { statusCode = 0 } = response;
      if (statusCode === 401) this.#tokens?.invalidate();
      const location = redirectStatuses.has(statusCode) && response.headers.location;
      const next = location ? URL.parse(location, current.href) : null;
      if (next === null) return response;
      const refusal = this.#options.redirectRefusal?.(next, current);
      if (refusal === undefined && this.#config.followsRedirects === false) return response;
      response.destroy();
      if (refusal !== undefined) throw new Error(refusal);
      if (!/^https?:$/.test(next.protocol))
        throw new Error("the server redirects to a URL that is not HTTP or HTTPS");
      if (next.hostname !== current.hostname || (current.protocol === "https:" && next.protocol === "http:"))
        for (const name of ["authorization", "cookie", ...Object.keys(configured)]) delete headers[name];
      if (statusCode <= 303 && method !== "HEAD") {
        [method, body] = ["GET", undefined];
        delete headers["content-type"];
        delete headers["content-length"];
      }
      current = next;
    }
    throw new Error(`stopped after ${requestsMax} redirects`);
  }

  /** Closes the connections that `keepsAlive` has opened. */
  close(): void {
    this.#transport.close();
  }

  async #configuredHeaders(url: URL, { signal, onSecret }: HttpRequest): Promise<OutgoingHttpHeaders> {
    const secret = (text: string): string => {
      if (text !== "") onSecret?.(text);
      return text;
    };
    const basic = (username: string, password: string): string =>
      `Basic ${secret(basicCredentials(username, secret(password)))}`;
    const headers: OutgoingHttpHeaders = {};
    for (const [name, values] of Object.entries(this.#config.headers ?? {}))
      headers[name.toLowerCase()] = (await Promise.all(values.map(secretText))).map(secret);
    const { authorization } = this.#config;
    const user = userOf(url);
    if (this.#tokens !== undefined)
      headers.authorization = `Bearer ${secret(await this.#tokens.token(signal))}`;
    else if (authorization !== undefined)
      headers.authorization =
        "type" in authorization
          ? `${authorization.type} ${secret(await secretText(authorization.credentials))}`
          : basic(await secretText(authorization.username), await secretText(authorization.password));
    else if (user !== undefined) headers.authorization = basic(...user);
    return headers;
  }
}
