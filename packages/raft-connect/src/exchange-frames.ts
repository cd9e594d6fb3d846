/**
 * Requests of `Exchange` as frames of gRPC, without a message object for each: all that varies in one is its batch, which is
 * encoded into the frame that leaves, and read out of the frame that came.
 */
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { type ExchangeRequest, ExchangeRequestSchema, type RaftPeer, RaftService } from "@mon/proto";
import { checkBinary } from "@mon/proto/check";
import { frameHeadBytes, grpcFrame, writeFrameHead } from "@mon/proto/frames";
import { type Identity, type Message, RaftError } from "@mon/raft";
import { encodeBatch, formatVersion } from "./batch.ts";
import { peerFromIdentity } from "./identity.ts";

/** Where peers call. */
export const exchangePath: string = `/${RaftService.typeName}/${RaftService.method.exchange.name}`;

/** Field 3, `batch`, with its length before it. */
const batchTag = 0x1a;
/** Fields that a later release may have added to a request; this one's are no lists. */
const elementsMax = 100;
/** A batch is shorter than 2^35 bytes. */
const lengthBytesMax = 5;

/** The first field of every request of a peer, byte for byte as this release writes it. */
export function senderField(sender: RaftPeer | undefined): Uint8Array {
  return toBinary(
    ExchangeRequestSchema,
    create(ExchangeRequestSchema, sender === undefined ? {} : { sender }),
  );
}

/** The first frame of an exchange. */
export function openingFrame(sender: Identity, receiverNodeId: string): Uint8Array {
  const request = create(ExchangeRequestSchema, {
    sender: peerFromIdentity(sender),
    content: { case: "opening", value: { receiverNodeId, format: formatVersion } },
  });
  return grpcFrame(toBinary(ExchangeRequestSchema, request));
}

/** A frame with messages, in memory of its own. @param sender - see {@link senderField} */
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
 * The batch of a request that has only the known sender, byte for byte, and a batch. A view of the request.
 *
 * @returns undefined for any other request: decode it in full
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
export function decodeRequest(bytes: Uint8Array): ExchangeRequest {
  try {
    checkBinary(ExchangeRequestSchema, bytes, elementsMax);
    return fromBinary(ExchangeRequestSchema, bytes, { readUnknownFields: false });
  } catch (cause) {
    throw new RaftError("RAFT_MALFORMED", "the bytes are not a valid exchange request", { cause });
  }
}
