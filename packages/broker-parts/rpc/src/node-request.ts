import type { IncomingMessage, ServerResponse } from "node:http";
import type { Http2ServerRequest, Http2ServerResponse } from "node:http2";

/** A request to a Node server of either HTTP version. */
export type NodeRequest = IncomingMessage | Http2ServerRequest;
/** The response to a {@link NodeRequest}. */
export type NodeResponse = ServerResponse | Http2ServerResponse;

/** The path of a request, without its query. */
export function pathOf({ url = "" }: NodeRequest): string {
  return url.split("?", 1)[0]!;
}
