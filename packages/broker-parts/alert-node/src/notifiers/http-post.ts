import { redact, secretsOfUrl } from "./redaction.ts";
import { RefusalError } from "./send-message.ts";

const timeoutMs = 10_000;
const responseBytesMax = 65_536;
const shownLengthMax = 300;
/** Applies to HTTP 429 without a usable `Retry-After`. */
const pauseMsDefault = 5_000;
const pauseMsMax = 600_000;

/** A POST request with a JSON body. */
export interface JsonRequest {
  readonly url: URL;
  readonly body: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** Strings to redact if the response echoes them, in addition to the URL's path and query. */
  readonly secrets?: readonly (string | undefined)[];
}

/** The response to a {@link JsonRequest}. */
export interface HttpResponse {
  /** Whether the status is 2xx. */
  readonly ok: boolean;
  /** The start of the body. It may contain secrets. */
  readonly text: string;
  /** The parsed body. It is empty unless the body is a JSON object. */
  readonly json: Readonly<Record<string, unknown>>;
  /** The status and the start of the body on one line, without secrets. */
  readonly answer: string;
}

/**
 * Posts JSON. Redirects are not followed, because they would pass the message on to another server.
 *
 * @throws {RefusalError} for HTTP 429; other errors when there is no response
 */
export async function postJson(
  { url, body, headers = {}, secrets = [] }: JsonRequest,
  signal: AbortSignal,
): Promise<HttpResponse> {
  const response = await fetch(url, {
    method: "POST",
    headers: { "content-type": "application/json", ...headers },
    body,
    redirect: "manual",
    signal: AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]),
  });
  const text = await readStart(response);
  const answer = answerOf(response.status, redact(text, [...secretsOfUrl(url), ...secrets]));
  if (response.status === 429) throw new RefusalError(answer, pauseMsOf(response.headers.get("retry-after")));
  return { ok: response.ok, text, json: membersOf(text), answer };
}

/** Describes a response on one line of bounded length. */
export function answerOf(status: number, text: string): string {
  const line = text
    .replace(/[\s\p{Cc}]+/gu, " ")
    .trim()
    .slice(0, shownLengthMax)
    .toWellFormed();
  return `HTTP ${status}${line === "" ? "" : `: ${line}`}`;
}

/** Reads a service's result code, which is a number or a string of digits. @returns undefined for anything else */
export function resultCodeOf(value: unknown): number | undefined {
  if (typeof value === "number") return value;
  return typeof value === "string" && /^-?\d+$/.test(value) ? Number(value) : undefined;
}

async function readStart({ body }: Response): Promise<string> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of body ?? []) {
    chunks.push(chunk);
    bytes += chunk.length;
    if (bytes >= responseBytesMax) break;
  }
  return new TextDecoder().decode(Buffer.concat(chunks));
}

function membersOf(text: string): Readonly<Record<string, unknown>> {
  try {
    return Object(JSON.parse(text));
  } catch {
    // Receivers may respond with any text.
    return {};
  }
}

function pauseMsOf(retryAfter: string | null): number {
  const seconds = Number(retryAfter);
  return seconds > 0 ? Math.min(seconds * 1_000, pauseMsMax) : pauseMsDefault;
}
