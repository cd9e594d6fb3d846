/**
 * Encodes and decodes the gRPC frames of `Exchange` requests without creating Protobuf message objects. Only the batch
 * differs between the requests of a stream, so it is encoded directly into the outgoing frame and read directly from the
 * incoming one.
 */
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { frameHeadBytes, grpcFrame, writeFrameHead } from "@mon/base/internal";
import { type Identity, type Message, RaftError } from "@mon/raft";
import { encodeBatch, formatVersion } from "./batch.ts";
import {
  type ExchangeRequest,
  ExchangeRequestSchema,
  type RaftPeer,
  RaftService,
} from "./gen/mon/v1/raft_pb.ts";
import { peerFromIdentity } from "./identity.ts";

/** The HTTP/2 path of the `Exchange` call. */
export const exchangePath: string = `/${RaftService.typeName}/${RaftService.method.exchange.name}`;

/** The Protobuf tag of `batch`: field 3, length-delimited. */
const batchTag = 0x1a;
/** The limit on a stream's first request, which has three ids. It bounds the work of decoding for a caller that is not yet verified. */
const openingBytesMax = 64 * 1024;
/** Maximum size of the varint that holds a batch's length, which is below 2^35. */
const lengthBytesMax = 5;

/** Returns the encoded `sender` field, with which every request of a stream begins. */
export function senderField(sender: RaftPeer | undefined): Uint8Array {
  return toBinary(
    ExchangeRequestSchema,
    create(ExchangeRequestSchema, sender === undefined ? {} : { sender }),
  );
}

/** The first frame of an exchange. */
export function openingFrame(sender: Identity, receiverNodeId: string, senderAddress = ""): Uint8Array {
  const request = create(ExchangeRequestSchema, {
    sender: peerFromIdentity(sender),
    content: { case: "opening", value: { receiverNodeId, format: formatVersion, senderAddress } },
  });
  return grpcFrame(toBinary(ExchangeRequestSchema, request));
}

/** Encodes messages as one gRPC frame in a new buffer. `sender` is the result of {@link senderField}. */
export function batchFrame(sender: Uint8Array, messages: readonly Message[]): Uint8Array {
  const batch = encodeBatch(messages, frameHeadBytes + sender.length + 1 + lengthBytesMax);
  let lengthBytes = 1;
  for (let rest = batch.length >>> 7; rest > 0; rest >>>= 7) lengthBytes++;
  const before = sender.length + 1 + lengthBytes;
  const from = batch.byteOffset - before - frameHeadBytes;
  const frame = new Uint8Array(batch.buffer, from, frameHeadBytes + before + batch.length);
  writeFrameHead(frame, before + batch.length);
  frame.set(sender, frameHeadBytes);
  let at = frameHeadBytes + sender.length;
  frame[at++] = batchTag;
  let rest = batch.length;
  for (; rest > 0x7f; rest >>>= 7) frame[at++] = (rest & 0x7f) | 0x80;
  frame[at] = rest;
  return frame;
}

/**
 * Fast path for a request that consists of exactly the known `sender` bytes and a batch. Returns a view of the batch.
 *
 * @returns undefined for any other request, which the caller must decode in full
 */
export function batchOf(request: Uint8Array, sender: Uint8Array): Uint8Array | undefined {
  let at = sender.length;
  if (request[at++] !== batchTag) return undefined;
  for (let byte = 0; byte < sender.length; byte++) if (request[byte] !== sender[byte]) return undefined;
  let length = 0;
  for (let scale = 1; ; scale *= 128) {
    const byte = request[at++];
    if (byte === undefined || scale > 2 ** 28) return undefined;
    length += (byte & 0x7f) * scale;
    if (byte < 0x80) break;
  }
  return at + length === request.length ? request.subarray(at) : undefined;
}

/** @throws {RaftError} RAFT_MALFORMED */
export function decodeOpening(bytes: Uint8Array): ExchangeRequest {
  if (bytes.length > openingBytesMax)
    throw new RaftError(
      "RAFT_MALFORMED",
      `expected an opening of at most ${openingBytesMax} bytes, got ${bytes.length}`,
    );
  return decodeRequest(bytes);
}

/** @throws {RaftError} RAFT_MALFORMED */
export function decodeRequest(bytes: Uint8Array): ExchangeRequest {
  try {
    return fromBinary(ExchangeRequestSchema, bytes, { readUnknownFields: false });
  } catch (cause) {
    throw new RaftError("RAFT_MALFORMED", "the bytes are not a valid exchange request", { cause });
  }
}
