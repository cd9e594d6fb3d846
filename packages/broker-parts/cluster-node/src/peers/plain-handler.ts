/** The server side of the methods that bypass Connect. */

import type { Http2ServerRequest, Http2ServerResponse } from "node:http2";
import type { DescMessage, DescMethod, MessageInitShape } from "@bufbuild/protobuf";
import { fromBinary, type Message } from "@bufbuild/protobuf";
import type { HandlerContext } from "@connectrpc/connect";
import { Code, ConnectError, type ContextValues, createHandlerContext } from "@connectrpc/connect";
import { checkBinary } from "@mon/proto/check";
import { type MessageLimits, refusalOf } from "@mon/rpc";
import { StoreError } from "@mon/store";
import { endOfCall, frameOf, messagesOf, reuseHeader } from "./plain-frames.ts";
import { plainContentType } from "./plain-methods.ts";

/** A method and its implementation, which is the one that Connect would call. */
export interface PlainHandler {
  readonly method: DescMethod;
  readonly respond: (request: Message | AsyncIterable<Message>, context: HandlerContext) => unknown;
  readonly limits: MessageLimits;
}

/** Creating an error, with its stack trace, for the end of each call is expensive. */
const closed = new ConnectError("the call has ended", Code.Canceled);

/**
 * Serves the calls of a stream of plain gRPC.
 *
 * @param handlerNow - is asked for each call, because the routes may be replaced while the stream is open
 */
export async function answerPlain(
  handlerNow: () => PlainHandler,
  request: Http2ServerRequest,
  response: Http2ServerResponse,
  contextValues: ContextValues,
): Promise<void> {
  const { method, limits } = handlerNow();
  const isBidi = method.methodKind === "bidi_streaming";
  const isReused = !isBidi && reuseHeader in request.headers;
  const context = createHandlerContext({
    service: method.parent,
    method,
    protocolName: "grpc",
    requestMethod: request.method,
    url: request.url,
    contextValues,
  });
  const writer = new CallWriter(response, context);
  response.writeHead(200, { "content-type": plainContentType, ...(!isBidi && { [reuseHeader]: "1" }) });
  try {
    const requests = requestsOf(request, method, limits);
    if (isReused) {
      for await (const one of requests) {
        await writer.answer(handlerNow(), one);
        await writer.write(endOfCall);
      }
    } else await writer.answer(handlerNow(), isBidi ? requests : await onlyOf(requests, method));
    response.addTrailers({ "grpc-status": "0" });
  } catch (error) {
    const { code, rawMessage } = statusOf(refusalOf(error));
    response.addTrailers({
      "grpc-status": String(code),
      "grpc-message": encodeURIComponent(rawMessage.toWellFormed()),
    });
  }
  response.end();
}

function statusOf(error: unknown): ConnectError {
  if (error instanceof StoreError && error.code === "STORE_UNAVAILABLE")
    return new ConnectError(error.message, Code.Unavailable);
  return error instanceof ConnectError ? error : new ConnectError("internal error", Code.Internal);
}

/** Writes the responses of a stream's calls. The next response is requested only when the caller has room for it. */
class CallWriter {
  readonly #response: Http2ServerResponse;
  readonly #context: HandlerContext;
  /** Aborts the current call. */
  #abort: AbortController | undefined;
  #isClosed = false;
  #resume = (): void => {};

  constructor(response: Http2ServerResponse, context: HandlerContext) {
    this.#response = response;
    this.#context = context;
    response.on("drain", () => this.#resume());
    response.once("close", () => {
      this.#isClosed = true;
      this.#abort?.abort(closed);
      this.#resume();
    });
  }

  async answer({ method, respond }: PlainHandler, request: Message | AsyncIterable<Message>): Promise<void> {
    if (this.#isClosed) throw closed;
    const abort = new AbortController();
    this.#abort = abort;
    try {
      const result = respond(request, { ...this.#context, signal: abort.signal });
      // The kind of a method decides whether its implementation returns one response or a stream.
      const answers = (method.methodKind === "unary" ? [result] : result) as AsyncIterable<
        MessageInitShape<DescMessage>
      >;
      for await (const answer of answers) await this.write(frameOf(method.output, answer));
    } finally {
      abort.abort(closed);
    }
  }

  async write(frame: Uint8Array): Promise<void> {
    if (this.#isClosed) throw closed;
    const { stream } = this.#response;
    // The last response and the end of its call then travel in one packet.
    stream.cork();
    process.nextTick(() => stream.uncork());
    if (!this.#response.write(frame)) await new Promise<void>((resolve) => (this.#resume = resolve));
  }
}

async function* requestsOf(
  { stream }: Http2ServerRequest,
  { input }: DescMethod,
  limits: MessageLimits,
): AsyncGenerator<Message> {
  for await (const message of messagesOf(stream, limits.bytesMax, Code.InvalidArgument)) {
    checkBinary(input, message, limits.elementsMax());
    yield fromBinary(input, message);
  }
}

async function onlyOf(requests: AsyncIterable<Message>, { name }: DescMethod): Promise<Message> {
  const found: Message[] = [];
  for await (const request of requests) if (found.push(request) > 1) break;
  if (found.length !== 1) throw new ConnectError(`${name} takes exactly one request`, Code.InvalidArgument);
  return found[0]!;
}
