import type { IncomingMessage } from "node:http";
import { Code, ConnectError, type ContextValues } from "@connectrpc/connect";
import type { UniversalHandler } from "@connectrpc/connect/protocol";
import { universalRequestFromNodeRequest, universalResponseToNodeResponse } from "@connectrpc/connect-node";
import { refuseCall } from "./call-refusal.ts";
import { connectionCut } from "./cut-connection.ts";
import type { NodeRequest, NodeResponse } from "./node-request.ts";

/** The context of a call. */
export interface ConnectCall {
  readonly values: ContextValues;
  /** Wraps the request body, to observe its bytes on their way to the handler. */
  readonly watch?: (body: AsyncIterable<Uint8Array>) => AsyncIterable<Uint8Array>;
}

/**
 * Serves a request with a Connect handler. Where Connect sends only a status, as for an unsupported media type, a message is
 * added.
 *
 * @throws {ConnectError} if the caller disconnects before it has received the response
 */
export async function answerByConnect(
  handler: UniversalHandler,
  request: NodeRequest,
  response: NodeResponse,
  { values, watch = (body) => body }: ConnectCall,
): Promise<void> {
  // Connect parses the authority as a URL. No call needs it, and some are invalid: Node's HTTP/2 client omits the brackets of an
  // IPv6 address.
  request.headers["stream" in request ? ":authority" : "host"] = "localhost";
  const call = universalRequestFromNodeRequest(request, response, undefined, values);
  const body = watch(
    untilCut(
      request,
      "stream" in request ? (call.body as AsyncIterable<Uint8Array>) : bodyOf(request, response),
    ),
  );
  // Connect takes the code of a reset for that of the call, and proxies reset streams with INTERNAL_ERROR.
  const closed = new AbortController();
  call.signal.addEventListener("abort", () =>
    closed.abort(call.signal.reason instanceof ConnectError ? connectionCut() : call.signal.reason),
  );
  const answer = await handler({ ...call, body, signal: closed.signal });
  if (answer.status < 400 || answer.body !== undefined) {
    await universalResponseToNodeResponse(answer, response);
    return;
  }
  for (const [name, value] of answer.header ?? []) response.setHeader(name, value);
  refuseCall(request, response, answer.status, refusalOf(answer.status, handler, request));
}

/** Ends a body that was cut off as a cancelled call. It would otherwise seem malformed, or fail with the error of the socket. */
async function* untilCut(request: NodeRequest, body: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  try {
    yield* body;
  } catch {
    throw connectionCut();
  }
  if (request.aborted) throw connectionCut();
}

/**
 * The bytes of an HTTP/1.1 request. What a handler does not read is discarded after the answer. Otherwise Node would close the
 * connection, and the caller might not get the answer.
 */
function bodyOf(request: IncomingMessage, response: NodeResponse): AsyncIterable<Uint8Array> {
  response.once("finish", () => request.resume());
  return request.iterator({ destroyOnReturn: false });
}

/** Why Connect itself refused a request. */
function refusalOf(status: number, handler: UniversalHandler, request: NodeRequest): ConnectError {
  const { method, httpVersion, headers } = request;
  switch (status) {
    case 405:
      return invalid(handler.allowedMethods.join(" or "), method);
    case 415: {
      const json = ["application/json", "application/connect+json"].find(handler.supportedContentType);
      return invalid(json, headers["content-type"]);
    }
    case 505:
      return new ConnectError(
        `a call that streams in both directions needs HTTP/2, and this is HTTP/${httpVersion}: call it at the gRPC port`,
        Code.Unimplemented,
      );
    default:
      return new ConnectError(`the call was refused with HTTP status ${status}`, Code.Unknown);
  }
}

function invalid(expected: string | undefined, got: string | undefined): ConnectError {
  return new ConnectError(`expected ${expected}, got ${got?.slice(0, 64) || "none"}`, Code.InvalidArgument);
}
