import { type HttpRequest, type HttpResponse, RefusalError, refusesContent } from "@mon/alerts/internal";
import type { AlertmanagerAuthConfig } from "@mon/config";
import type { HttpClientConfig } from "@mon/config-file/internal";
import { sendRequest } from "./http-client.ts";

/** This is enough for a list of about 50,000 silences. */
const responseBytesMax = 32 * 1024 * 1024;
const redirectsMax = 5;

export interface AlertmanagerCall extends Pick<HttpRequest, "method" | "timeoutMs"> {
  /** The path relative to `/api/v2/`. */
  readonly path: string;
  /** Sent as JSON. */
  readonly body?: unknown;
  readonly auth: AlertmanagerAuthConfig | undefined;
  /** The settings from a `prometheus.yml`. They replace `auth`, and decide whether redirects are followed. */
  readonly http?: HttpClientConfig | undefined;
  readonly signal?: AbortSignal;
}

/**
 * Calls version 2 of an Alertmanager's API.
 *
 * @param baseUrl - the URL without `/api/v2`
 * @throws if the Alertmanager is unreachable or responds with an error
 */
export async function callAlertmanager(baseUrl: string, call: AlertmanagerCall): Promise<HttpResponse> {
  const { method, path, auth, http, timeoutMs, signal } = call;
  const body = call.body === undefined ? undefined : JSON.stringify(call.body);
  let url = new URL(`api/v2/${path}`, baseUrl.replace(/\/?$/, "/"));
  for (let redirects = 0; ; redirects++) {
    const credentials = auth?.servers.some((server) => new URL(server).origin === url.origin)
      ? auth
      : undefined;
    const response = await sendRequest(
      { method, url, body, credentials, timeoutMs, responseBytesMax, ...(http && { http }) },
      signal,
    );
    if (response.ok) return response;
    if (refusesContent(response.status)) throw new RefusalError(response.answer, { isAboutContent: true });
    if (http !== undefined) throw new Error(response.answer);
    if (response.status === 401) throw new Error(`${response.answer}; check alerts.alertmanagerAuth`);
    const location = redirectOf(response, method);
    if (location === undefined || redirects === redirectsMax) throw new Error(response.answer);
    url = new URL(location, url);
  }
}

/** Returns the location of a redirect that keeps the method. A POST that became a GET would succeed and deliver nothing. */
function redirectOf({ status, headers: { location } }: HttpResponse, method: string): string | undefined {
  const statuses = method === "POST" ? [307, 308] : [301, 302, 307, 308];
  return statuses.includes(status) && typeof location === "string" ? location : undefined;
}
