import type { IncomingMessage, ServerResponse } from "node:http";
import { MessageError } from "@mon/proto/check";
import { JsonReader } from "@mon/proto/internal";
import { mediaTypeOf, readBody, sendBody } from "@mon/rpc";

/** Maximum number of JSON values in a body. Valid requests have only a few. */
const elementsMax = 65_536;

/** A request body that cannot be read. */
export class BodyError extends Error {
  override readonly name = "BodyError";
  /** The HTTP status. */
  readonly status: 400 | 413 | 415;

  constructor(status: 400 | 413 | 415, message: string) {
    super(message);
    this.status = status;
  }
}

/**
 * Reads a request's JSON body. The content type is required to prevent cross-site request forgery: a browser lets other sites
 * send plain text without a preflight request, but not JSON.
 *
 * @throws {BodyError}
 */
export async function readJson(request: IncomingMessage, bytesMax: number): Promise<unknown> {
  const type = mediaTypeOf(request.headers);
  if (type !== "application/json")
    throw new BodyError(415, `expected application/json, got ${type.slice(0, 64) || "no type"}`);
  const body = await readBody(request, bytesMax);
  if (body === undefined) throw new BodyError(413, `the body is larger than ${bytesMax} bytes`);
  try {
    const json = new JsonReader(body, elementsMax);
    json.skip();
    json.end();
    return JSON.parse(json.text);
  } catch (error) {
    if (!(error instanceof MessageError)) throw error;
    throw new BodyError(error.code === "MESSAGE_TOO_LARGE" ? 413 : 400, `invalid JSON: ${error.message}`);
  }
}

export function sendJson(response: ServerResponse, status: number, body: unknown): void {
  const headers = { "content-type": "application/json", "cache-control": "no-store" };
  sendBody(response, status, headers, `${JSON.stringify(body)}\n`);
}
