import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { frameHeadBytes, grpcFrame } from "@mon/base/internal";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { encodeBatch } from "../src/batch.ts";
import { batchFrame, batchOf, decodeOpening, openingFrame, senderField } from "../src/exchange-frames.ts";
import { ExchangeRequestSchema } from "../src/gen/mon/v1/raft_pb.ts";
import { peerFromIdentity } from "../src/identity.ts";
import { framesOfPeer } from "../src/peer-frames.ts";
import { message as anyMessage, check } from "./arbitraries.ts";
import { append } from "./support.ts";

const identity = { nodeId: "a", clusterId: "test", incarnation: 7 };
const sender = peerFromIdentity(identity);
const field = senderField(sender);

/** Reads the messages in `bytes`, which are fed in chunks that cycle through `lengths`. */
function read(bytes: Uint8Array, lengths: readonly number[], messageBytesMax = 1 << 20): Uint8Array[] {
  const reader = framesOfPeer(messageBytesMax);
  const messages: Uint8Array[] = [];
  for (let at = 0, turn = 0; at < bytes.length; turn++) {
    const end = at + lengths[turn % lengths.length]!;
    reader.read(bytes.subarray(at, end), (message) => messages.push(new Uint8Array(message)));
    at = end;
  }
  expect(reader.isInMessage).toBe(false);
  return messages;
}

it.each([
  ["too long", grpcFrame(new Uint8Array(101)).subarray(0, frameHeadBytes)],
  ["compressed", Uint8Array.of(1, 0, 0, 0, 1, 0)],
])("a message of a peer that is %s is refused as malformed, before it has come", (_, bytes) => {
  expect(() => read(bytes, [64], 100)).toThrow(
    expect.objectContaining({ name: "RaftError", code: "RAFT_MALFORMED" }),
  );
});

it("an oversized opening is refused before it is decoded", () => {
  const opening = (nodeId: string) => openingFrame({ ...identity, nodeId }, "b").subarray(frameHeadBytes);
  expect(decodeOpening(opening("a")).sender?.nodeId).toBe("a");
  expect(() => decodeOpening(opening("a".repeat(70_000)))).toThrow(/opening of at most 65536 bytes/);
});

describe("requests of an exchange", () => {
  it("are what Protobuf makes of them, byte for byte", () => {
    check(
      fc.property(fc.array(anyMessage, { minLength: 1, maxLength: 5 }), (messages) => {
        const value = encodeBatch(messages);
        const request = create(ExchangeRequestSchema, { sender, content: { case: "batch", value } });
        const [message] = read(batchFrame(field, messages), [1 << 20]);
        expect(Buffer.from(message!)).toEqual(Buffer.from(toBinary(ExchangeRequestSchema, request)));
        expect(batchOf(message!, field)).toEqual(value);
      }),
      200,
    );
  });

  it.each([127, 128, 16_383, 16_384, 3_000_000])("carry a batch of about %i bytes", (bytes) => {
    const messages = [append("a", "b", 1, bytes)];
    const [message] = read(batchFrame(field, messages), [16_384], 1 << 24);
    const { content } = fromBinary(ExchangeRequestSchema, message!);
    expect(Buffer.from(content.value as Uint8Array).equals(encodeBatch(messages))).toBe(true);
  });

  it("with anything but the known sender and a batch are left to Protobuf", () => {
    const batch = { case: "batch", value: Uint8Array.of(1, 2, 3) } as const;
    const of = (request: Parameters<typeof create<typeof ExchangeRequestSchema>>[1]) =>
      toBinary(ExchangeRequestSchema, create(ExchangeRequestSchema, request));
    const sound = of({ sender, content: batch });
    expect(batchOf(sound, field)).toEqual(batch.value);
    const others = [
      of({ content: batch }),
      of({ sender: { ...sender, incarnation: 8n }, content: batch }),
      of({ sender: { ...sender, nodeId: "b" }, content: batch }),
      of({ sender }),
      openingFrame(identity, "b").subarray(frameHeadBytes),
      // Every field appears twice. In Protobuf, the last occurrence wins.
      Buffer.concat([sound, sound]),
      ...Array.from(sound, (_, length) => sound.subarray(0, length)),
      Buffer.concat([field, Uint8Array.of(0x1a, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 1)]),
    ];
    for (const other of others) expect(batchOf(other, field)).toBeUndefined();
  });
});
