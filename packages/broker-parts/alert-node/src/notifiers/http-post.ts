import { RefusalError } from "@mon/alerts/internal/receivers";
import { type HttpRequest, type HttpResponse, sendRequest } from "./http-client.ts";
import { secretsOfUrl } from "./redaction.ts";

const timeoutMs = 10_000;
const responseBytesMax = 65_536;
/** Applies to HTTP 429 without a usable `Retry-After`. */
const pauseMsDefault = 5_000;
const pauseMsMax = 600_000;

/** A POST request with a JSON body. The URL's path and query are treated as secrets. */
export type JsonRequest = Pick<HttpRequest, "body" | "credentials" | "headers" | "secrets" | "url">;

/** The response to a {@link JsonRequest}. */
export interface JsonResponse extends HttpResponse {
  /** The parsed body. It is empty unless the body is a JSON object. */
  readonly json: Readonly<Record<string, unknown>>;
}

/**
 * Posts JSON. Redirects are not followed, because they would pass the message on to another server.
 *
 * @throws {RefusalError} for HTTP 429; other errors when there is no response
 */
export async function postJson(request: JsonRequest, signal: AbortSignal): Promise<JsonResponse> {
  const secrets = [...secretsOfUrl(request.url), ...(request.secrets ?? [])];
  const response = await sendRequest(
    { ...request, method: "POST", secrets, timeoutMs, responseBytesMax },
    signal,
  );
  if (response.status === 429) throw new RefusalError(response.answer, { pauseMs: pauseMsOf(response) });
  return { ...response, json: membersOf(response.text) };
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

/** `Retry-After` is a number of seconds, or a date by the server's clock. */
function pauseMsOf({ headers }: HttpResponse): number {
  const retryAfter = String(headers["retry-after"]);
  const seconds = Number(retryAfter);
  const pauseMs = Number.isNaN(seconds)
    ? Date.parse(retryAfter) - Date.parse(String(headers.date))
    : seconds * 1_000;
  return pauseMs > 0 ? Math.min(pauseMs, pauseMsMax) : pauseMsDefault;
}
