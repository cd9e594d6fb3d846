/** The client side of the methods that bypass Connect. */

import type { ClientHttp2Stream, IncomingHttpHeaders } from "node:http2";
import type { DescMethod, Message } from "@bufbuild/protobuf";
import { type DescMessage, fromBinary, type MessageInitShape } from "@bufbuild/protobuf";
import { type CallOptions, Code, ConnectError } from "@connectrpc/connect";
import { type CallStream, CallStreams, cancel } from "./call-streams.ts";
import type { PeerSession } from "./peer-session.ts";
import { frameOf, isEndOfCall } from "./plain-frames.ts";

type Request = MessageInitShape<DescMessage>;

/** Returns a replacement for a method of Connect's client. */
export function plainClientMethod(
  session: PeerSession,
  method: DescMethod,
): (request: Request | AsyncIterable<Request>, options?: CallOptions) => unknown {
  const streams = new CallStreams(session, method);
  if (method.methodKind !== "unary")
    return (request, options) => callPlain(streams, method, request, options);
  return async (request, options) => {
    let only: Message | undefined;
    for await (const response of callPlain(streams, method, request, options)) only = response;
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
  streams: CallStreams,
  method: DescMethod,
  request: Request | AsyncIterable<Request>,
  { signal, timeoutMs }: Pick<CallOptions, "signal" | "timeoutMs"> = {},
): AsyncGenerator<Message> {
  let call: CallStream | undefined;
  let stopped: ConnectError | undefined;
  const stop = (reason: ConnectError): void => {
    stopped ??= reason;
    if (call !== undefined) cancel(call.stream);
  };
  const abort = (): void => stop(ConnectError.from(signal!.reason, Code.Canceled));
  const late = (): void => stop(new ConnectError(`no answer within ${timeoutMs} ms`, Code.DeadlineExceeded));
  const timer = timeoutMs === undefined ? undefined : setTimeout(late, timeoutMs);
  if (signal?.aborted) abort();
  signal?.addEventListener("abort", abort);
  try {
    call = await streams.take();
    if (stopped !== undefined) throw stopped;
    const { stream, messages, isReusable } = call;
    if (isStream(request))
      sendAll(stream, method, request).catch((error: unknown) => stop(ConnectError.from(error)));
    else stream[isReusable ? "write" : "end"](frameOf(method.input, request));

    let next = await messages.next();
    for (; !(next.done || (isReusable && isEndOfCall(next.value))); next = await messages.next())
      yield fromBinary(method.output, next.value);
    if (next.done) return assertOk(call.status);
    streams.keep(call);
    call = undefined;
  } catch (error) {
    throw stopped ?? ConnectError.from(error, Code.Unavailable);
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener("abort", abort);
    if (call !== undefined) cancel(call.stream);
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
    stream.write(frameOf(method.input, request));
  }
  stream.end();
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
