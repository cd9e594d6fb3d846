/** The client side of the methods that bypass Connect. */
import { type ClientHttp2Stream, constants, type IncomingHttpHeaders } from "node:http2";
import {
  create,
  type DescMessage,
  type DescMethodServerStreaming,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  toBinary,
} from "@bufbuild/protobuf";
import { type CallOptions, Code, ConnectError } from "@connectrpc/connect";
import { peerMessageBytesMax } from "@mon/rpc";
import { GrpcFrames, grpcFrame } from "@mon/rpc/grpc";
import type { PeerSession } from "./peer-session.ts";
import { pathOfMethod, plainContentType } from "./plain-methods.ts";

const headers = { "content-type": plainContentType, te: "trailers" } as const;

/**
 * Makes a call when the first response is requested. The server can send ahead only as much as HTTP/2's window allows. Leaving the
 * loop cancels the call.
 *
 * @throws {ConnectError} the server's error; CANCELED, DEADLINE_EXCEEDED, or UNAVAILABLE when the call broke
 */
export async function* callPlain<Input extends DescMessage, Output extends DescMessage>(
  session: Pick<PeerSession, "request">,
  method: DescMethodServerStreaming<Input, Output>,
  request: MessageInitShape<Input>,
  { signal, timeoutMs }: Pick<CallOptions, "signal" | "timeoutMs"> = {},
): AsyncGenerator<MessageShape<Output>> {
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
    stream.end(grpcFrame(toBinary(method.input, create(method.input, request))));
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

/** Cancels a call unless it has been read to its end. Closing alone would keep a stream that still has unread data. */
function cancel(stream: ClientHttp2Stream): void {
  if (stream.readableEnded || stream.destroyed) return;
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
