import { RefusalError, type SendResult } from "./integration.ts";
import { secretsOfUrl } from "./redaction.ts";
import type { HttpRequest, HttpResponse, Transport } from "./transport.ts";

const timeoutMsDefault = 10_000;
const responseBytesMax = 65_536;
const pauseMsDefault = 5_000;
const pauseMsMax = 600_000;

/** A request to a JSON API, by default a POST. The URL's path and query are treated as secrets. */
export interface JsonRequest extends Omit<HttpRequest, "method" | "responseBytesMax" | "timeoutMs"> {
  readonly method?: HttpRequest["method"];
  readonly timeoutMs?: number | undefined;
  /** How long to stop sending after HTTP 429 without a usable `Retry-After`. */
  readonly pauseMs?: number;
}

/** The response to a {@link JsonRequest}. */
export interface JsonResponse extends HttpResponse {
  /** The parsed body. It is empty unless the body is a JSON object. */
  readonly json: Readonly<Record<string, unknown>>;
}

/** Sends a request, and parses its response. @throws {RefusalError} for HTTP 429; other errors when there is no response */
export async function postJson(
  transport: Transport,
  request: JsonRequest,
  signal: AbortSignal,
): Promise<JsonResponse> {
  const { method = "POST", timeoutMs = timeoutMsDefault, pauseMs = pauseMsDefault } = request;
  const secrets = [...secretsOfUrl(request.url), ...(request.secrets ?? [])];
  const received = await transport.request(
    { ...request, method, secrets, timeoutMs, responseBytesMax },
    signal,
  );
  const response = { ...received, json: membersOf(received.text) };
  if (response.status === 429)
    throw new RefusalError(response.answer, { pauseMs: pauseMsOf(response) ?? pauseMs });
  return response;
}

/**
 * Returns the result of a 2xx response. `isAccepted` is false if its body reports an error.
 *
 * @throws {RefusalError} for any other response; by default it is retryable for 408 and 5xx
 */
export function resultOf(
  { ok, status, answer }: HttpResponse,
  {
    isAccepted = true,
    isRetryable = status === 408 || status >= 500,
  }: { isAccepted?: boolean; isRetryable?: boolean } = {},
): SendResult {
  if (ok && isAccepted) return { answer };
  throw new RefusalError(answer, { isRetryable, isAboutContent: refusesContent(status) });
}

/** Returns whether an HTTP status says that the body of a request is invalid or too large. */
export function refusesContent(status: number): boolean {
  return status === 400 || status === 413 || status === 422;
}

/** Reads a service's result code, which is a number or a string of digits. @returns undefined for anything else */
export function resultCodeOf(value: unknown): number | undefined {
  if (typeof value === "number") return value;
  return typeof value === "string" && /^-?\d+$/.test(value) ? Number(value) : undefined;
}

function membersOf(text: string): Readonly<Record<string, unknown>> {
  try {
    return Object(JSON.parse(text));
  } catch {
    // Receivers may respond with any text.
    return {};
  }
}

/** `Retry-After` is a number of seconds, or a date by the server's clock. Discord and Telegram have the seconds in the body. */
function pauseMsOf({ headers, json }: JsonResponse): number | undefined {
  const retryAfter = String(
    json.retry_after ?? Object(json.parameters).retry_after ?? headers["retry-after"],
  );
  const seconds = Number(retryAfter);
  const pauseMs = Number.isNaN(seconds)
    ? Date.parse(retryAfter) - Date.parse(String(headers.date))
    : seconds * 1_000;
  return pauseMs > 0 ? Math.min(pauseMs, pauseMsMax) : undefined;
}
