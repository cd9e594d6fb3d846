import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from "node:http";
import { constants, gzip, type ZlibOptions } from "node:zlib";

/** A smaller body is never compressed, because it fits into one packet. */
export const gzipBytesMin = 1_024;
/** The fastest level already removes most of the text of labels and timestamps. */
export const gzipOptions: ZlibOptions = { level: constants.Z_BEST_SPEED, chunkSize: 65_536 };

/** Whether a request's `Accept-Encoding` allows gzip. */
export function acceptsGzip({ headers }: Pick<IncomingMessage, "headers">): boolean {
  return /\bgzip\b(?!\s*;\s*q=0(?:\.0*)?\s*(?:,|$))/i.test(headers["accept-encoding"] ?? "");
}

/** Sends a whole response. If the client accepts gzip, Node's thread pool compresses the body, and the response ends later. */
export function sendBody(
  response: ServerResponse,
  status: number,
  headers: OutgoingHttpHeaders,
  body: string | Buffer,
): void {
  const isLarge = body.length >= gzipBytesMin;
  if (isLarge) response.setHeader("vary", "accept-encoding");
  if (!isLarge || !acceptsGzip(response.req)) {
    response.writeHead(status, { ...headers, "content-length": Buffer.byteLength(body) }).end(body);
    return;
  }
  response.writeHead(status, { ...headers, "content-encoding": "gzip" });
  if (response.req.method === "HEAD") response.end();
  else
    gzip(body, gzipOptions, (error, compressed) => (error ? response.destroy() : response.end(compressed)));
}
