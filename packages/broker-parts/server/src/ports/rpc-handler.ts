import { constants, type Http2ServerRequest, type Http2ServerResponse, type Http2Session } from "node:http2";
import type { DescMethod } from "@bufbuild/protobuf";
import {
  Code,
  ConnectError,
  type ConnectRouter,
  createConnectRouter,
  createContextValues,
} from "@connectrpc/connect";
import { compressionGzip } from "@connectrpc/connect-node";
import { ByteBudget } from "@mon/intake";
import {
  answerByConnect,
  type BulkLimits,
  type Caller,
  type Connection,
  checkedHandler,
  codeName,
  connectionCut,
  connectionKey,
  decodedMessages,
  isCutError,
  type JsonDecoder,
  longAnswers,
  MessageProgress,
  mediaTypeOf,
  type NodeRequest,
  type NodeResponse,
  pathOf,
  refuseUnknown,
} from "@mon/rpc";
import type { Logger } from "@mon/runtime";
import type { Telemetry } from "../observe/telemetry.ts";
import type { FailedWrites } from "../rejections/failed-writes.ts";
import { attemptOf, callPath } from "../rejections/write-attempt.ts";

/** How a port serves calls. */
export interface RpcOptions {
  /** Services whose messages are decoded in full. */
  readonly routes: (router: ConnectRouter) => void;
  /**
   * Calls whose messages are decoded as wire twins, which have the same encoding but leave reports as bytes. These handle
   * binary requests, and JSON requests for which `twinDecoders` has a decoder.
   */
  readonly twinRoutes: (router: ConnectRouter) => void;
  /** Decoders from JSON to the wire twin, by the path of the call. */
  readonly twinDecoders?: Readonly<Record<string, JsonDecoder>>;
  /** Serves calls without Connect. @returns undefined for a call that Connect has to serve */
  readonly shortCut?: (
    path: string,
    request: Http2ServerRequest,
    response: Http2ServerResponse,
    connection: Connection,
    progress: MessageProgress,
  ) => Promise<void> | undefined;
  /** Checks who calls an operation, `package.Service/Method`, and whether it may. */
  readonly admit: (operation: string, request: NodeRequest) => Caller;
  /** The largest message, in bytes after decompression. */
  readonly messageBytesMax: number;
  /** Lower size limits for particular services, by service name. */
  readonly serviceBytesMax?: Readonly<Record<string, number>>;
  /** The limits of services whose messages are larger, by name. They replace all other limits on messages. */
  readonly bulkServices?: Readonly<Record<string, BulkLimits>> | undefined;
  /** The most objects that decoding a batch may create, mostly reports. Called for each. Default 16,384, as for other messages. */
  readonly messageElementsMax?: () => number;
  /** Maximum bytes in flight per connection. */
  readonly connectionBytesMax: number;
  /** Aborted when all calls must end. */
  readonly closed: AbortSignal;
  readonly telemetry: Telemetry;
  readonly failedWrites?: FailedWrites | undefined;
  readonly logger: Logger;
}

/** The options that can change while a port is open. */
export type RpcLimits = Pick<RpcOptions, "messageBytesMax" | "serviceBytesMax" | "connectionBytesMax">;

/** How often calls are checked for messages that stall, in milliseconds. */
const sweepIntervalMs = 5_000;
/** How long a request stream may stay open after its response is complete, in milliseconds. */
const requestGraceMs = 1_000;
/** The largest response, in bytes. */
const answerBytesMax = 67_108_864;
/** The most objects that decoding a message other than a batch may create. The longest list is that of 10,000 hosts in a query. */
const elementsMaxDefault = 16_384;
/** The longest timeout that a caller may set: a day, for streams. */
const timeoutMsMax = 86_400_000;

/** The causes of the statuses with which Connect refuses a request before the call begins. */
const earlyCauses: Readonly<Record<number, string>> = { 415: "content_type", 505: "wrong_protocol" };

/** Serves gRPC, gRPC-web and Connect calls to a Node server of either HTTP version. */
export class RpcHandler {
  #options: RpcOptions;
  #handlers: ReturnType<typeof handlersByPath>;
  #twins: ReturnType<typeof handlersByPath>;
  readonly #budgets = new WeakMap<object, ByteBudget>();
  readonly #calls = new Map<MessageProgress, NodeResponse>();
  #sweep: NodeJS.Timeout | undefined;

  constructor(options: RpcOptions) {
    this.#options = options;
    this.#handlers = handlersByPath(options, options.routes);
    this.#twins = handlersByPath(options, options.twinRoutes, options);
  }

  /** Applies new limits to new calls. The limit per connection applies to new connections. */
  setLimits(limits: RpcLimits): void {
    const options = { ...this.#options, ...limits };
    this.#options = options;
    this.#handlers = handlersByPath(options, options.routes);
    this.#twins = handlersByPath(options, options.twinRoutes, options);
  }

  start(): void {
    this.#sweep = setInterval(() => this.#endStalled(), sweepIntervalMs).unref();
  }

  stop(): void {
    clearInterval(this.#sweep);
  }

  /** The logger, for errors that occur before a request reaches this handler. */
  get logger(): Logger {
    return this.#options.logger;
  }

  /** The record of failed writes, for those that do not reach this handler. */
  get failedWrites(): FailedWrites | undefined {
    return this.#options.failedWrites;
  }

  /** Whether a path has the form of a call. The method may be unknown. */
  serves(path: string): boolean {
    return callPath.test(path);
  }

  /**
   * Serves a call.
   *
   * @throws errors that arise outside the services, mostly because the caller has disconnected
   */
  async handle(request: NodeRequest, response: NodeResponse): Promise<void> {
    if ("stream" in request) request.stream.once("wantTrailers", () => endRequest(request));
    const path = pathOf(request);
    const served = this.#handlers.get(path);
    if (served === undefined) {
      this.failedWrites?.addUnserved(request);
      refuseUnknown(request, response);
      return;
    }
    const type = mediaTypeOf(request.headers);
    request.headers["content-type"] = type;
    const progress = new MessageProgress(() => performance.now());
    const caller = this.#options.admit(path.slice(1), request);
    const connection = {
      budget: this.#budget(request),
      messageArrived: () => progress.messageArrived(),
      session: "stream" in request ? request.stream.session : undefined,
      caller,
    };
    this.#calls.set(progress, response);
    response.once("close", () => this.#calls.delete(progress));
    const hasTwin = !type.includes("json") || this.#options.twinDecoders?.[path] !== undefined;
    const handler = (hasTwin ? this.#twins.get(path) : undefined) ?? served;
    if ("stream" in request && "stream" in response && caller.refusal === undefined) {
      const taken = this.#options.shortCut?.(path, request, response, connection, progress);
      if (taken !== undefined) {
        await taken.catch((error: unknown) => maskedError(this.#options, path, error));
        return;
      }
    }
    const values = createContextValues().set(connectionKey, connection);
    await answerByConnect(handler, request, response, { values, watch: (body) => progress.watch(body) });
    const cause = earlyCauses[response.statusCode];
    if (cause === undefined || caller.refusal !== undefined) return;
    const message = `got ${type || "no content type"} over HTTP/${request.httpVersion}`;
    this.failedWrites?.add(cause, { operation: path.slice(1), address: caller.address }, message);
  }

  #budget(request: NodeRequest): ByteBudget {
    // The session is undefined once it has ended.
    const connection: Http2Session | object =
      "stream" in request ? (request.stream.session ?? request.stream) : request.socket;
    let budget = this.#budgets.get(connection);
    if (budget === undefined) {
      budget = new ByteBudget(this.#options.connectionBytesMax);
      this.#budgets.set(connection, budget);
    }
    return budget;
  }

  #endStalled(): void {
    for (const [progress, response] of this.#calls) {
      if (!progress.isStalled) continue;
      this.#calls.delete(progress);
      // The timeout of an HTTP/1.1 server may have just ended the request, and recorded that.
      if (response.socket?.writable === true)
        this.failedWrites?.add(
          "request_timeout",
          attemptOf(response.req),
          "a message did not arrive in time",
        );
      response.destroy();
    }
  }
}

/**
 * Closes a stream whose request is still open after the response is complete, because it could stay open forever. The caller
 * gets a moment to read the response, as some clients treat a reset stream as failed. Bytes that arrive meanwhile are
 * discarded, because unread ones would use up the flow-control window of the connection.
 *
 * @see RFC 9113, §8.1
 */
export function endRequest({ complete, stream }: Http2ServerRequest): void {
  if (complete) return;
  stream.removeAllListeners("data").resume();
  const timer = setTimeout(() => stream.close(constants.NGHTTP2_NO_ERROR), requestGraceMs);
  stream.once("close", () => clearTimeout(timer));
}

function handlersByPath(
  options: RpcOptions,
  routes: (router: ConnectRouter) => void,
  batches: Pick<RpcOptions, "twinDecoders" | "messageElementsMax"> = {},
) {
  const { messageBytesMax, serviceBytesMax = {}, bulkServices = {} } = options;
  const router = createConnectRouter({
    acceptCompression: [compressionGzip],
    // Each method has its own limit, which `checkedHandler` applies first.
    readMaxBytes: Math.max(messageBytesMax, ...Object.values(bulkServices).map(({ bytesMax }) => bytesMax)),
    writeMaxBytes: answerBytesMax,
    maxTimeoutMs: timeoutMsMax,
    shutdownSignal: options.closed,
    jsonOptions: { ignoreUnknownFields: false },
    binaryOptions: { readUnknownFields: false },
    requestGate: ({ signal, values, method }) => {
      const { caller } = values.get(connectionKey);
      signal.addEventListener("abort", () => ended(options, method, caller, signal.reason), { once: true });
      // Access is checked before the request message is read.
      caller?.assertAllowed();
    },
    interceptors: [
      decodedMessages,
      longAnswers,
      (next) => async (request) => {
        const connection = request.contextValues.get(connectionKey);
        if (!request.stream) connection.messageArrived();
        try {
          const response = await next(
            request.stream ? { ...request, message: trackedMessages(request.message, connection) } : request,
          );
          if (!response.stream) return response;
          // The single response of a client-streaming call reports finished work, so access is not checked again. The work may
          // itself have revoked the caller's access, as a restore of tokens can.
          const isOutcome = request.method.methodKind === "client_streaming";
          const allowed = isOutcome ? response.message : whileAllowed(connection.caller, response.message);
          return {
            ...response,
            message: maskingErrors(options, request.method.name, allowed, request.signal),
          };
        } catch (error) {
          throw maskedError(options, request.method.name, error, request.signal);
        }
      },
    ],
  });
  routes(router);
  const { twinDecoders = {}, messageElementsMax: elementsMax = () => elementsMaxDefault } = batches;
  return new Map(
    router.handlers.map((handler) => {
      const { typeName } = handler.service;
      const bytesMax = serviceBytesMax[typeName] ?? messageBytesMax;
      const limits = bulkServices[typeName] ?? { bytesMax, elementsMax };
      const decodeJson = twinDecoders[handler.requestPath];
      return [handler.requestPath, checkedHandler(handler, limits, decodeJson)];
    }),
  );
}

/**
 * Records the outcome of a call. Connect aborts a call's signal with the error that it sends. An interceptor cannot do this,
 * because it does not see decoding errors of unary calls.
 */
function ended(
  { telemetry, failedWrites, bulkServices }: RpcOptions,
  { parent, name, methodKind }: DescMethod,
  caller: Caller | undefined,
  reason: unknown,
): void {
  caller?.ended(reason instanceof ConnectError ? codeName(reason) : "ok");
  if (!(reason instanceof ConnectError)) return;
  // Connect reports malformed messages as internal errors, but the caller sent them and must not retry.
  if (reason.code === Code.Internal && /^(parse binary:|decompression failed$)/.test(reason.rawMessage))
    Object.assign(reason, { code: Code.InvalidArgument });
  countCallError(telemetry, reason);
  const attempt = { operation: `${parent.typeName}/${name}`, address: caller?.address };
  failedWrites?.addOwnError(attempt, reason, methodKind !== "unary");
  // Access control and the limits of bulk services record their own refusals.
  if (caller?.refusal === undefined && bulkServices?.[parent.typeName] === undefined)
    failedWrites?.addError(attempt, reason);
}

/** Counts a call that ended with an error, by the name of its code. */
export function countCallError(telemetry: Telemetry, error: ConnectError): void {
  telemetry.countCallError(codeName(error));
}

/** Forwards request messages and records each for {@link MessageProgress}. Throws if the caller loses access. */
async function* trackedMessages<T>(messages: AsyncIterable<T>, connection: Connection): AsyncGenerator<T> {
  for await (const message of messages) {
    connection.messageArrived();
    connection.caller?.assertAllowed();
    yield message;
  }
}

/** Forwards response messages. Throws if the caller loses access. */
async function* whileAllowed<T>(caller: Caller | undefined, answers: AsyncIterable<T>): AsyncGenerator<T> {
  for await (const answer of answers) {
    caller?.assertAllowed();
    yield answer;
  }
}

/** Passes messages on, and treats an error as {@link maskedError} does. */
async function* maskingErrors<T>(
  options: RpcOptions,
  method: string,
  messages: AsyncIterable<T>,
  signal: AbortSignal,
): AsyncGenerator<T> {
  let isSending = false;
  try {
    for await (const message of messages) {
      isSending = true;
      yield message;
      isSending = false;
    }
  } catch (error) {
    // Connect throws the error of a failed write into the generator.
    throw isSending && isCutError(error) ? connectionCut() : maskedError(options, method, error, signal);
  }
}

/** Logs an unexpected error, and hides it from the caller. */
function maskedError(
  { logger }: RpcOptions,
  method: string,
  error: unknown,
  signal?: AbortSignal,
): ConnectError {
  if (error instanceof ConnectError) return error;
  if (signal?.aborted === true && error instanceof Error && error.name === "AbortError")
    return connectionCut();
  if (error instanceof Error && "code" in error && error.code === "ERR_STREAM_DESTROYED")
    return connectionCut();
  logger.error({ method, err: error }, "a call failed unexpectedly");
  return new ConnectError("internal error", Code.Internal);
}
