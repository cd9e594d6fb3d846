/** The client side of the methods that bypass Connect. */

import { type ClientHttp2Stream, constants, type IncomingHttpHeaders } from "node:http2";
import type { DescMethod, Message } from "@bufbuild/protobuf";
import { create, type DescMessage, fromBinary, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { type CallOptions, Code, ConnectError } from "@connectrpc/connect";
import { peerMessageBytesMax } from "@mon/rpc";
import { GrpcFrames, grpcFrame } from "@mon/rpc/grpc";
import type { PeerSession } from "./peer-session.ts";
import { pathOfMethod, plainContentType } from "./plain-methods.ts";

const headers = { "content-type": plainContentType, te: "trailers" } as const;

type Request = MessageInitShape<DescMessage>;

/** Returns a replacement for a method of Connect's client. */
export function plainClientMethod(
  session: Pick<PeerSession, "request">,
  method: DescMethod,
): (request: Request | AsyncIterable<Request>, options?: CallOptions) => unknown {
  if (method.methodKind !== "unary")
    return (request, options) => callPlain(session, method, request, options);
  return async (request, options) => {
    let only: Message | undefined;
    for await (const response of callPlain(session, method, request, options)) only = response;
    if (only === undefined) throw new ConnectError("the broker sent no response", Code.Unavailable);
    return only;
  };
}

/**
 * Makes a call when the first response is requested. The server can send ahead only as much as HTTP/2's window allows. Leaving the
 * loop cancels the call.
 *
 * @throws {ConnectError} the server's error; CANCELED, DEADLINE_EXCEEDED, or UNAVAILABLE when the call broke
 */
async function* callPlain(
  session: Pick<PeerSession, "request">,
  method: DescMethod,
  request: Request | AsyncIterable<Request>,
  { signal, timeoutMs }: Pick<CallOptions, "signal" | "timeoutMs"> = {},
): AsyncGenerator<Message> {
  let stream: ClientHttp2Stream | undefined;
  let stopped: ConnectError | undefined;
  const stop = (reason: ConnectError): void => {
    stopped ??= reason;
    if (stream !== undefined) cancel(stream);
  };
  const abort = (): void => stop(ConnectError.from(signal!.reason, Code.Canceled));
  const late = (): void => stop(new ConnectError(`no answer within ${timeoutMs} ms`, Code.DeadlineExceeded));
  const timer = timeoutMs === undefined ? undefined : setTimeout(late, timeoutMs);
  if (signal?.aborted) abort();
  signal?.addEventListener("abort", abort);
  try {
    stream = await session.request("POST", pathOfMethod(method), headers, {});
    // The loop below receives the error.
    stream.on("error", () => {});
    if (stopped !== undefined) throw stopped;
    let status: IncomingHttpHeaders | undefined;
    // A refusal may have its status in the headers, and no trailers.
    for (const event of ["response", "trailers"]) stream.once(event, (sent) => (status = sent));
    if (isStream(request))
      sendAll(stream, method, request).catch((error: unknown) => stop(ConnectError.from(error)));
    else stream.end(frameOf(method, request));
    const frames = new GrpcFrames({ messageBytesMax: peerMessageBytesMax });
    const messages: Uint8Array[] = [];
    for await (const piece of stream.iterator({ destroyOnReturn: false })) {
      frames.read(piece, (message) => messages.push(message));
      for (const message of messages.splice(0)) yield fromBinary(method.output, message);
    }
    assertOk(status);
    if (frames.isInMessage)
      throw new ConnectError("the call ended in the middle of a message", Code.Unavailable);
  } catch (error) {
    throw stopped ?? ConnectError.from(error, Code.Unavailable);
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener("abort", abort);
    if (stream !== undefined) cancel(stream);
  }
}

function isStream(request: Request | AsyncIterable<Request>): request is AsyncIterable<Request> {
  return Symbol.asyncIterator in request;
}

/** It does not wait for HTTP/2's window, so the caller must limit the requests that have no response yet. */
async function sendAll(
  stream: ClientHttp2Stream,
  method: DescMethod,
  requests: AsyncIterable<Request>,
): Promise<void> {
  for await (const request of requests) {
    if (!stream.writable) return;
    stream.write(frameOf(method, request));
  }
  stream.end();
}

function frameOf({ input }: DescMethod, request: Request): Uint8Array {
  return grpcFrame(toBinary(input, create(input, request)));
}

/** Cancels a call unless both sides have ended it. Closing alone would keep a stream that still has unread data. */
function cancel(stream: ClientHttp2Stream): void {
  if ((stream.readableEnded && stream.writableEnded) || stream.destroyed) return;
  stream.close(constants.NGHTTP2_CANCEL);
  stream.destroy();
}

function assertOk({ "grpc-status": status, "grpc-message": text = "" }: IncomingHttpHeaders = {}): void {
  if (status === "0") return;
  if (status === undefined)
    throw new ConnectError("the broker ended the call without a status", Code.Unavailable);
  // Connect's codes are gRPC's numbers.
  throw new ConnectError(
    decodeURIComponent(String(text)),
    Number(status) in Code ? Number(status) : Code.Unknown,
  );
}
