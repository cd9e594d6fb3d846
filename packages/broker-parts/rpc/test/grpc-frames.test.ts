import { Code } from "@connectrpc/connect";
import { grpcFrame } from "@mon/proto/frames";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { GrpcFrames } from "../src/grpc-frames.ts";
import { MessageBuffers } from "../src/message-buffers.ts";

const seed = Number(process.env.SEED ?? 20261123);

/** The messages in some bytes, which come in pieces of the lengths given, over and over. */
function read(frames: GrpcFrames, bytes: Uint8Array, lengths: readonly number[]): Uint8Array[] {
  const messages: Uint8Array[] = [];
  for (let at = 0, turn = 0; at < bytes.length; turn++) {
    const end = at + lengths[turn % lengths.length]!;
    frames.read(bytes.subarray(at, end), (message) => messages.push(message));
    at = end;
  }
  return messages;
}

describe("messages of a gRPC call", () => {
  it.each([
    ["memory that is used again", new MessageBuffers()],
    ["memory of their own", undefined],
  ])("are cut out whole and in order, whatever the pieces, in %s", (_, buffers) => {
    fc.assert(
      fc.property(
        fc.array(fc.uint8Array({ maxLength: 40 }), { maxLength: 8 }),
        fc.array(fc.integer({ min: 1, max: 60 }), { minLength: 1, maxLength: 40 }),
        (messages, lengths) => {
          const frames = new GrpcFrames({ messageBytesMax: 1_000, ...(buffers && { buffers }) });
          const found: number[][] = [];
          const bytes = Buffer.concat(messages.map(grpcFrame));
          for (let at = 0, turn = 0; at < bytes.length; turn++) {
            const end = at + lengths[turn % lengths.length]!;
            frames.read(bytes.slice(at, end), (message) => {
              found.push([...message]);
              message.fill(0xee);
              buffers?.give(message);
            });
            at = end;
          }
          expect(found).toEqual(messages.map((message) => [...message]));
          expect(frames.isInMessage).toBe(false);
        },
      ),
      { numRuns: 1_000, seed },
    );
  });

  it("that are incomplete show", () => {
    const frames = new GrpcFrames({ messageBytesMax: 1_000 });
    const bytes = grpcFrame(new Uint8Array(10));
    for (let end = 1; end < bytes.length; end++) {
      expect(read(frames, bytes.subarray(end - 1, end), [1])).toEqual([]);
      expect(frames.isInMessage).toBe(true);
    }
    expect(read(frames, bytes.subarray(-1), [1])).toHaveLength(1);
    expect(frames.isInMessage).toBe(false);
  });

  it("grow with what has come, and end in memory of their own size", () => {
    const message = new Uint8Array(300_000).map((_, i) => i);
    const frames = new GrpcFrames({ messageBytesMax: 4_000_000 });
    const [joined, ...others] = read(frames, grpcFrame(message), [16_384]);
    expect(others).toEqual([]);
    expect(Buffer.compare(joined!, message)).toBe(0);
    expect(joined!.buffer.byteLength).toBe(message.length);
  });

  it("are refused when too long, before they have come, and when compressed", () => {
    const refusedFor = (...bytes: number[]): unknown => {
      try {
        return read(new GrpcFrames({ messageBytesMax: 10 }), Uint8Array.from(bytes), [9]);
      } catch (error) {
        return error;
      }
    };
    expect(refusedFor(0, 0xff, 0xff, 0xff, 0xff)).toMatchObject({ code: Code.ResourceExhausted });
    expect(refusedFor(0, 0, 0, 0, 11)).toMatchObject({ code: Code.ResourceExhausted });
    expect(refusedFor(1, 0, 0, 0, 1, 7)).toMatchObject({ code: Code.InvalidArgument });
    expect(refusedFor(0, 0, 0, 0, 1, 7)).toEqual([Uint8Array.of(7)]);
  });
});
