import { addAbortListener } from "node:events";
import type { Clock } from "@mon/base/internal";
import type { OAuth2Config } from "@mon/config-file/internal";
import { readBody } from "./body.ts";
import { failureText, redactedUrl } from "./messages.ts";
import { basicCredentials, secretText } from "./secrets.ts";
import { Transport } from "./transport.ts";

/** A token is replaced this long before it expires, as in Go's oauth2 package. */
const expiryMarginMs = 10_000;
const responseBytesMax = 1_048_576;

interface Token {
  readonly value: string;
  readonly clientSecret: string;
  readonly expiresAtMs: number;
}

/** Gets access tokens by the client credentials grant (RFC 6749, §4.4), and keeps each until it expires or the secret changes. */
export class TokenSource {
  readonly #config: OAuth2Config;
  readonly #clock: Pick<Clock, "now">;
  #token: Token | undefined;
  #pending: Promise<string> | undefined;

  constructor(config: OAuth2Config, clock: Pick<Clock, "now">) {
    this.#config = config;
    this.#clock = clock;
  }

  /** Concurrent calls share one request. If it fails, or its caller aborts it, the next caller tries again. */
  async token(signal: AbortSignal): Promise<string> {
    while (this.#pending !== undefined) {
      const token = await resultOf(this.#pending, signal);
      signal.throwIfAborted();
      if (token !== undefined) return token;
    }
    this.#pending = this.#current(signal).finally(() => {
      this.#pending = undefined;
    });
    return this.#pending;
  }

  async #current(signal: AbortSignal): Promise<string> {
    const clientSecret = await secretText(this.#config.clientSecret);
    if (this.#token?.clientSecret === clientSecret && this.#clock.now() < this.#token.expiresAtMs)
      return this.#token.value;
    const url = new URL(this.#config.tokenUrl);
    try {
      this.#token = await this.#fetch(url, clientSecret, signal);
      return this.#token.value;
    } catch (cause) {
      signal.throwIfAborted();
      throw new Error(`could not get an OAuth 2.0 token from ${redactedUrl(url)}: ${failureText(cause)}`, {
        cause,
      });
    }
  }

  /** Discards the token, after a server has rejected it. */
  invalidate(): void {
    this.#token = undefined;
  }

  async #fetch(url: URL, clientSecret: string, signal: AbortSignal): Promise<Token> {
    const { clientId, scopes = [], endpointParams } = this.#config;
    const post = async (headers: Record<string, string>, credentials: Record<string, string>) => {
      const scope = scopes.length > 0 && { scope: scopes.join(" ") };
      const form = { grant_type: "client_credentials", ...scope, ...endpointParams, ...credentials };
      const response = await new Transport(this.#config).send(url, {
        method: "POST",
        headers: { "content-type": "application/x-www-form-urlencoded", ...headers },
        body: String(new URLSearchParams(form)),
        signal,
      });
      return { status: response.statusCode ?? 0, text: String(await readBody(response, responseBytesMax)) };
    };
    const basic = basicCredentials(encodeURIComponent(clientId), encodeURIComponent(clientSecret));
    let response = await post({ authorization: `Basic ${basic}` }, {});
    // Some servers accept the client's credentials only in the form.
    if (response.status >= 300)
      response = await post({}, { client_id: clientId, client_secret: clientSecret });
    if (response.status >= 300) throw new Error(`expected the status 200, got ${response.status}`);
    const { access_token: value, expires_in: seconds } = fieldsOf(response.text);
    if (typeof value !== "string" || value === "") throw new Error("the response has no access_token");
    const lifetimeMs = Number(seconds) * 1_000 || Number.POSITIVE_INFINITY;
    return { value, clientSecret, expiresAtMs: this.#clock.now() + lifetimeMs - expiryMarginMs };
  }
}

/** Resolves with undefined if the request fails, or the signal is aborted first. */
function resultOf(request: Promise<string>, signal: AbortSignal): Promise<string | undefined> {
  return new Promise((resolve) => {
    const giveUp = (): void => resolve(undefined);
    const listener = addAbortListener(signal, giveUp);
    void request.then(resolve, giveUp).then(() => listener[Symbol.dispose]());
  });
}

function fieldsOf(text: string): Record<string, unknown> {
  try {
    return { ...JSON.parse(text) };
  } catch {
    // Servers that predate the RFC respond with a form.
    return Object.fromEntries(new URLSearchParams(text));
  }
}
