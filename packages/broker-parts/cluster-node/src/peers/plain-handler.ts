/** The server side of the methods that bypass Connect. */

import type { Http2ServerRequest, Http2ServerResponse } from "node:http2";
import type { DescMessage, DescMethod, MessageInitShape } from "@bufbuild/protobuf";
import { create, fromBinary, type Message, toBinary } from "@bufbuild/protobuf";
import type { HandlerContext } from "@connectrpc/connect";
import { Code, ConnectError, type ContextValues, createHandlerContext } from "@connectrpc/connect";
import { checkBinary } from "@mon/proto/check";
import { type MessageLimits, refusalOf } from "@mon/rpc";
import { GrpcFrames, grpcFrame } from "@mon/rpc/grpc";
import { plainContentType } from "./plain-methods.ts";

/** A method and its implementation, which is the one that Connect would call. */
export interface PlainHandler {
  readonly method: DescMethod;
  readonly respond: (request: Message | AsyncIterable<Message>, context: HandlerContext) => unknown;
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
    const requests = requestsOf(request, handler);
    const result = handler.respond(
      method.methodKind === "bidi_streaming" ? requests : await onlyOf(requests, method),
      context,
    );
    // The kind of a method decides whether its implementation returns one response or a stream.
    const answers = (method.methodKind === "unary" ? [result] : result) as AsyncIterable<
      MessageInitShape<DescMessage>
    >;
    for await (const answer of answers) {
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

async function* requestsOf(
  { stream }: Http2ServerRequest,
  { method, limits }: PlainHandler,
): AsyncGenerator<Message> {
  const frames = new GrpcFrames({ messageBytesMax: limits.bytesMax });
  const messages: Uint8Array[] = [];
  for await (const piece of stream.iterator({ destroyOnReturn: false })) {
    // Fields of bytes are views of their message, and those of a Buffer would not be copied by `slice`.
    frames.read(piece, ({ buffer, byteOffset, length }) =>
      messages.push(new Uint8Array(buffer, byteOffset, length)),
    );
    for (const message of messages.splice(0)) {
      checkBinary(method.input, message, limits.elementsMax());
      yield fromBinary(method.input, message);
    }
  }
  if (frames.isInMessage)
    throw new ConnectError("the call ended in the middle of a message", Code.InvalidArgument);
}

async function onlyOf(requests: AsyncIterable<Message>, { name }: DescMethod): Promise<Message> {
  const found: Message[] = [];
  for await (const request of requests) if (found.push(request) > 1) break;
  if (found.length !== 1) throw new ConnectError(`${name} takes exactly one request`, Code.InvalidArgument);
  return found[0]!;
}
