import type { IncomingMessage } from "node:http";
import { decodedBody, failureText, HttpClient } from "@mon/http-client/internal";
import { MonctlError } from "../errors.ts";

/** The address and credentials of the source server. */
export interface SourceAccess {
  /** The URL without credentials. */
  readonly url: URL;
  /** The request headers, including the credentials. They are sent to this server only. */
  readonly headers: Readonly<Record<string, string>>;
  /** The CA that signed the server's certificate; undefined to use the system's CAs. */
  readonly ca: Buffer | undefined;
  /** Strings that are redacted from error messages, in case the server echoes them. */
  readonly secrets: readonly string[];
}

/** The error of a failed request to the source server. */
export class SourceError extends MonctlError {
  /** The status of the response; undefined if the connection failed. */
  readonly status: number | undefined;

  constructor(message: string, status?: number) {
    const isDenied = status === 401 || status === 403;
    const code = isDenied
      ? "MONCTL_UNAUTHORISED"
      : status === undefined
        ? "MONCTL_UNREACHABLE"
        : "MONCTL_FAILURE";
    const hint = isDenied
      ? "give the source's credentials with --from-token-file, or --from-user and --from-password-file"
      : undefined;
    super(code, message, hint === undefined ? {} : { hint });
    this.status = status;
  }

  /** Whether the same request may succeed later. */
  get isTemporary(): boolean {
    return this.status === undefined || [429, 502, 503, 504].includes(this.status);
  }

  /** Whether the server may have refused the request because it covers too much data. Servers use different statuses for that. */
  get mayBeTooLarge(): boolean {
    return this.status !== undefined && [400, 413, 422, 500].includes(this.status);
  }
}

/** A successful response. Reading its body throws {@link SourceError}. */
export interface SourceResponse {
  readonly contentType: string;
  readonly body: AsyncIterable<Buffer>;
}

/** The idle timeout. It is long because the server may search for a while, and reading pauses while the broker is busy. */
const silenceMsMax = 600_000;
const errorBytesMax = 1_000;

/** Formats a URL for messages. It omits the query, which may hold secrets. */
export function shownUrl({ origin, pathname }: URL): string {
  return origin + pathname.replace(/\/$/, "");
}

/**
 * Sends a request: a POST if it has a body. Redirects are not followed, so that the credentials go nowhere else.
 *
 * @throws {SourceError} unless the status is 200
 */
export async function requestSource(
  access: SourceAccess,
  url: URL,
  {
    headers,
    body,
    signal,
  }: {
    readonly headers: Readonly<Record<string, string>>;
    readonly body?: Buffer;
    readonly signal: AbortSignal;
  },
): Promise<SourceResponse> {
  const failed = (problem: string, status?: number): SourceError =>
    new SourceError(
      `${shownUrl(url)}: ${access.secrets.reduce((text, secret) => text.replaceAll(secret, "***"), problem)}`,
      status,
    );
  const tls = { ca: access.ca && { text: access.ca.toString() } };
  const silence = new AbortController();
  const giveUp = (): void => silence.abort(new Error(`no response for ${silenceMsMax / 1_000} s`));
  const timer = setTimeout(giveUp, silenceMsMax);
  const response = await new HttpClient({ tls, followsRedirects: false })
    .request(url, {
      method: body === undefined ? "GET" : "POST",
      headers: { "user-agent": "monctl", ...headers, ...access.headers },
      body,
      signal: AbortSignal.any([signal, silence.signal]),
    })
    .catch((error: NodeJS.ErrnoException) => Promise.reject(failed(connectionProblem(error))))
    .finally(() => clearTimeout(timer));
  response.setTimeout(silenceMsMax, giveUp);
  const chunks = chunksOf(response, (error) => failed(`the response was cut off: ${error.message}`));
  const {
    statusCode = 0,
    headers: { location, "content-type": contentType = "" },
  } = response;
  if (statusCode === 200) return { contentType, body: chunks };
  let text = "";
  for await (const chunk of chunks) {
    text += chunk.toString();
    if (text.length > errorBytesMax) break;
  }
  const target = location === undefined ? null : URL.parse(location, url.href);
  const said = target === null ? text.slice(0, errorBytesMax).trim() : `it redirects to ${shownUrl(target)}`;
  throw failed(`status ${statusCode}${said === "" || said.startsWith("<") ? "" : `: ${said}`}`, statusCode);
}

async function* chunksOf(
  response: IncomingMessage,
  failure: (error: Error) => Error,
): AsyncGenerator<Buffer, void, void> {
  try {
    yield* decodedBody(response);
  } catch (error) {
    throw failure(error as Error);
  }
}

function connectionProblem(error: NodeJS.ErrnoException): string {
  const problem = failureText(error).trim();
  return /CERT|VERIFY/.test(error.code ?? "")
    ? `${problem}; name the authority that signed its certificate with --from-ca`
    : problem;
}
