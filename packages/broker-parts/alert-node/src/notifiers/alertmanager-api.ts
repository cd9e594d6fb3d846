import { answerOf } from "./http-post.ts";

export interface AlertmanagerCall {
  readonly method: "DELETE" | "GET" | "POST";
  /** The path relative to `/api/v2/`. */
  readonly path: string;
  /** Sent as JSON. */
  readonly body?: unknown;
  readonly signal: AbortSignal;
}

/**
 * Calls version 2 of an Alertmanager's API.
 *
 * @param url - the base URL, without `/api/v2`
 * @throws if the Alertmanager is unreachable or responds with an error
 */
export async function callAlertmanager(
  url: string,
  { method, path, body, signal }: AlertmanagerCall,
): Promise<{ readonly status: number; readonly text: string }> {
  const response = await fetch(new URL(`api/v2/${path}`, url.replace(/\/?$/, "/")), {
    method,
    signal,
    ...(body !== undefined && {
      headers: { "content-type": "application/json" },
      body: JSON.stringify(body),
    }),
  });
  if (!response.ok) throw new Error(answerOf(response.status, await response.text()));
  return { status: response.status, text: await response.text() };
}
