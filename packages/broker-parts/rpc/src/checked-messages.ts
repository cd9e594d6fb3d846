import type { Message } from "@bufbuild/protobuf";
import { Code, ConnectError, type ContextKey, createContextKey, type Interceptor } from "@connectrpc/connect";
import {
  type Compression,
  encodeEnvelope,
  envelopeDecompress,
  readAllBytes,
  transformSplitEnvelope,
  type UniversalHandler,
  type UniversalServerRequest,
} from "@connectrpc/connect/protocol";
import { compressionGzip } from "@connectrpc/connect-node";
import { frameHeadBytes } from "@mon/base/internal";
import type { ByteBudget } from "@mon/intake";
import { checkBinary, MessageError, messageFromJson } from "@mon/proto/check";
import { connectionKey } from "./connection.ts";
import { withLongJson } from "./long-answers.ts";
import { bodyTooLarge, decompressedBody, isBodyEncoding, readChunks } from "./read-body.ts";
import { Reservation } from "./reservation.ts";

/** The size limits of a message. */
export interface MessageLimits {
  /** Bytes after decompression. */
  readonly bytesMax: number;
  /** Returns the maximum number of decoded objects, as {@link checkBinary} counts them. It is called for each message. */
  readonly elementsMax: () => number;
}

/** The limits of a unary method whose messages are so large that their bytes count against a budget. */
export interface BulkLimits extends MessageLimits {
  /** A call holds its bytes in this budget from their arrival until it is answered. */
  readonly budget: ByteBudget;
  /** How many numbers in a list count as one element; see {@link checkBinary}. */
  readonly numbersPerElement: number;
  /** Replaces {@link checkBinary}. @returns the bytes to decode */
  readonly checked?: (message: Uint8Array) => Uint8Array;
  /** Called with the error and the caller's address of each call whose message does not reach the method. */
  readonly refused: (error: ConnectError, address?: string) => void;
}

/** Returns the element limit for a message with up to `samplesMax` samples. In the worst case, each sample is a report of its own. */
export function elementsMaxFor(samplesMax: number): number {
  return Math.max(65_536, samplesMax);
}

/** Decodes a message from JSON. @throws {MessageError} */
export type JsonDecoder = (
  bytes: Uint8Array,
  elementsMax: number,
  header: Headers,
) => Message | Promise<Message>;

/** Checks a message. @returns the bytes to pass on to Connect */
type Check = (message: Uint8Array) => Promise<Uint8Array>;

/** Messages of a call that came as JSON; undefined for a call that is binary. */
const decodedKey: ContextKey<Message[] | undefined> = createContextKey<Message[] | undefined>(undefined, {
  description: "messages decoded from JSON",
});

const emptyJson = Buffer.from("{}");

/**
 * Wraps a handler so that every message is checked against the limits before it is decoded, in any protocol. JSON is decoded
 * here, so that errors name the invalid field. Connect gets an empty message instead, which {@link decodedMessages} replaces.
 */
export function checkedHandler(
  handler: UniversalHandler,
  limits: MessageLimits | BulkLimits,
  decodeJson: JsonDecoder = (bytes, elementsMax) => messageFromJson(handler.method.input, bytes, elementsMax),
): UniversalHandler {
  const bulk = "budget" in limits ? limits : undefined;
  const serve = async (request: UniversalServerRequest) => {
    const type = request.header.get("content-type") ?? "";
    // Connect refuses an unsupported content type without reading the body.
    if (!handler.supportedContentType(type)) return await handler(request);
    const isJson = /json/i.test(type);
    const decoded: Message[] = [];
    if (isJson) request.contextValues?.set(decodedKey, decoded);
    const check: Check = async (message) => {
      try {
        if (!isJson && bulk?.checked !== undefined) return bulk.checked(message);
        if (!isJson) {
          checkBinary(handler.method.input, message, limits.elementsMax(), bulk?.numbersPerElement);
          return message;
        }
        decoded.push(await decodeJson(message, limits.elementsMax(), request.header));
        return emptyJson;
      } catch (error) {
        throw refusalOf(error);
      }
    };
    const isWhole = /^application\/(?:json|proto)/i.test(type);
    const checkRequest = isWhole ? checkWhole : checkEnvelopes;
    if (bulk === undefined) {
      const checked = checkRequest(request, limits.bytesMax, check, compressionGzip);
      return withLongJson(checked, await handler(checked));
    }
    const encoding = request.header.get(isWhole ? "content-encoding" : "grpc-encoding") ?? "identity";
    const refused = (error: ConnectError): void =>
      bulk.refused(error, request.contextValues?.get(connectionKey).caller?.address);
    // Connect sends this error itself, and reads nothing.
    if (encoding !== "identity" && !isBodyEncoding(encoding))
      refused(new ConnectError(`unknown compression ${encoding}`, Code.Unimplemented));
    using reservation = new Reservation(bulk.budget);
    const body = reserved(piecesOf(request), limits.bytesMax, reservation);
    const name = isBodyEncoding(encoding) ? encoding : "gzip";
    const checked = checkRequest({ ...request, body }, limits.bytesMax, check, {
      ...compressionGzip,
      name,
      decompress: (bytes, bytesMax) => decompressedBody(name, bytes, bytesMax, reservation),
    });
    return await handler({ ...checked, body: reportingErrors(piecesOf(checked), refused) });
  };
  return Object.assign(serve, handler);
}

/** Buffers the body of a unary call until it is complete, because Connect allocates the length that a message announces. */
async function* reserved(
  pieces: AsyncIterable<Uint8Array>,
  bytesMax: number,
  reservation: Reservation,
): AsyncGenerator<Uint8Array> {
  const read = await readChunks(pieces, frameHeadBytes + bytesMax, reservation);
  if (read === undefined) throw bodyTooLarge(bytesMax);
  yield* read.chunks.splice(0);
}

async function* reportingErrors(
  pieces: AsyncIterable<Uint8Array>,
  report: (error: ConnectError) => void,
): AsyncGenerator<Uint8Array> {
  try {
    yield* pieces;
  } catch (error) {
    if (error instanceof ConnectError && error.code !== Code.Canceled) report(error);
    throw error;
  }
}

/** An interceptor that substitutes the JSON messages that {@link checkedHandler} has decoded. */
export const decodedMessages: Interceptor = (next) => (request) => {
  const decoded = request.contextValues.get(decodedKey);
  if (decoded === undefined) return next(request);
  return next(
    request.stream
      ? { ...request, message: replaced(request.message, decoded) }
      : { ...request, message: decoded.shift()! },
  );
};

async function* replaced(messages: AsyncIterable<Message>, decoded: Message[]): AsyncGenerator<Message> {
  for await (const _ of messages) yield decoded.shift()!;
}

/** Adds the check to a request whose body is a single message. */
function checkWhole(
  request: UniversalServerRequest,
  bytesMax: number,
  check: Check,
  supported: Compression,
): UniversalServerRequest {
  const header = new Headers(request.header);
  const encoding = header.get("content-encoding");
  const compression = compressionOf(encoding, supported);
  // The body that Connect receives has a different length, and is not compressed.
  header.delete("content-length");
  if (compression !== undefined) {
    header.delete("content-encoding");
    // A caller that sends compressed messages without `accept-encoding` gets compressed responses too.
    if (!header.has("accept-encoding")) header.set("accept-encoding", compression.name);
  }
  const read = async function* (): AsyncGenerator<Uint8Array> {
    const sent = await readAllBytes(piecesOf(request), bytesMax, request.header.get("content-length"));
    yield await check(compression === undefined ? sent : await compression.decompress(sent, bytesMax));
  };
  return { ...request, header, body: read() };
}

/** Adds the check to a request whose body is a stream of length-prefixed messages. */
function checkEnvelopes(
  request: UniversalServerRequest,
  bytesMax: number,
  check: Check,
  supported: Compression,
): UniversalServerRequest {
  const header = new Headers(request.header);
  const compression = compressionOf(
    header.get("grpc-encoding") ?? header.get("connect-content-encoding"),
    supported,
  );
  // Connect would refuse another encoding, although it receives the messages decompressed.
  if (compression !== undefined && compression.name !== compressionGzip.name) header.delete("grpc-encoding");
  const read = async function* (): AsyncGenerator<Uint8Array> {
    for await (const sent of transformSplitEnvelope(bytesMax)(piecesOf(request))) {
      const { flags, data } = await envelopeDecompress(sent, compression ?? null, bytesMax);
      yield encodeEnvelope(flags, await check(data));
    }
  };
  return { ...request, header, body: read() };
}

/** The cast is safe because the body of a Node request is always a stream of bytes. */
function piecesOf({ body }: UniversalServerRequest): AsyncIterable<Uint8Array> {
  return body as AsyncIterable<Uint8Array>;
}

/** Connect refuses other encodings without reading the body. */
function compressionOf(encoding: string | null, supported: Compression): Compression | undefined {
  return encoding === supported.name ? supported : undefined;
}

/** Converts a `MessageError` into the error for the caller. Other errors are returned unchanged. */
export function refusalOf(error: unknown): unknown {
  if (!(error instanceof MessageError)) return error;
  const code = error.code === "MESSAGE_TOO_LARGE" ? Code.ResourceExhausted : Code.InvalidArgument;
  return new ConnectError(error.message, code);
}
