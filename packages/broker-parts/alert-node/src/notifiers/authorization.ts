import { unescape as percentDecode } from "node:querystring";
import type { HttpCredentials } from "@mon/config";

/** The `Authorization` header of a request. */
export interface Authorization {
  readonly header: string;
  /** The strings to redact if a response repeats them. */
  readonly secrets: readonly string[];
}

/** Returns the header for the configured credentials, or else for the user and password in the URL, if there are any. */
export function authorizationOf(
  url: URL,
  { username, password, bearerToken }: HttpCredentials = {},
): Authorization | undefined {
  if (bearerToken !== undefined) return { header: `Bearer ${bearerToken}`, secrets: [bearerToken] };
  if (username !== undefined) return basic(username, password ?? "");
  if (url.username === "" && url.password === "") return undefined;
  return basic(percentDecode(url.username), percentDecode(url.password));
}

function basic(username: string, password: string): Authorization {
  const encoded = Buffer.from(`${username}:${password}`).toString("base64");
  // Some services take an API key as the user name, without a password.
  return { header: `Basic ${encoded}`, secrets: [encoded, password || username] };
}
