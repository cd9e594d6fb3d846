/** The server side of the methods that bypass Connect. */
import type { Http2ServerRequest, Http2ServerResponse } from "node:http2";
import {
  create,
  type DescMethodServerStreaming,
  fromBinary,
  type Message,
  toBinary,
} from "@bufbuild/protobuf";
import {
  Code,
  ConnectError,
  type ContextValues,
  createHandlerContext,
  type MethodImpl,
} from "@connectrpc/connect";
import { checkBinary } from "@mon/proto/check";
import { type MessageLimits, refusalOf } from "@mon/rpc";
import { GrpcFrames, grpcFrame } from "@mon/rpc/grpc";
import { plainContentType } from "./plain-methods.ts";

/** A method and its implementation, which is the one that Connect would call. */
export interface PlainHandler {
  readonly method: DescMethodServerStreaming;
  readonly respond: MethodImpl<DescMethodServerStreaming>;
  readonly limits: MessageLimits;
}

/** Creating an error, with its stack trace, for the end of each call is expensive. */
const closed = new ConnectError("the call has ended", Code.Canceled);

/** Serves a call of plain gRPC. The next response is requested only when the caller has room for it. */
export async function answerPlain(
  handler: PlainHandler,
  request: Http2ServerRequest,
  response: Http2ServerResponse,
  contextValues: ContextValues,
): Promise<void> {
  const { method } = handler;
  const context = createHandlerContext({
    service: method.parent,
    method,
    protocolName: "grpc",
    requestMethod: request.method,
    url: request.url,
    contextValues,
  });
  let resume = (): void => {};
  response.on("drain", () => resume());
  response.once("close", () => {
    context.abort(closed);
    resume();
  });
  response.writeHead(200, { "content-type": plainContentType });
  try {
    for await (const answer of handler.respond(await requestOf(request, handler), context)) {
      if (context.signal.aborted) return;
      if (!response.write(grpcFrame(toBinary(method.output, create(method.output, answer)))))
        await new Promise<void>((resolve) => (resume = resolve));
    }
    response.addTrailers({ "grpc-status": "0" });
  } catch (error) {
    const refusal = refusalOf(error);
    const { code, rawMessage } =
      refusal instanceof ConnectError ? refusal : new ConnectError("internal error", Code.Internal);
    response.addTrailers({
      "grpc-status": String(code),
      "grpc-message": encodeURIComponent(rawMessage.toWellFormed()),
    });
  }
  response.end();
}

async function requestOf({ stream }: Http2ServerRequest, { method, limits }: PlainHandler): Promise<Message> {
  const frames = new GrpcFrames({ messageBytesMax: limits.bytesMax });
  const messages: Uint8Array[] = [];
  for await (const piece of stream.iterator({ destroyOnReturn: false })) {
    frames.read(piece, (message) => messages.push(message));
    if (messages.length > 1) break;
  }
  if (messages.length !== 1 || frames.isInMessage)
    throw new ConnectError(`${method.name} takes exactly one request`, Code.InvalidArgument);
  checkBinary(method.input, messages[0]!, limits.elementsMax());
  return fromBinary(method.input, messages[0]!);
}
