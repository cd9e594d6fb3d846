/**
 * The frames of the methods that bypass Connect.
 *
 * Opening an HTTP/2 stream costs both brokers more than a heartbeat or a short query does. A stream can therefore carry several calls of
 * its method, one after another (ADR 3). Each has one request, and {@link endOfCall} follows its responses. A failure or a cancellation
 * ends the stream as in gRPC.
 */

import type { Http2Stream } from "node:http2";
import { create, type DescMessage, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { type Code, ConnectError } from "@connectrpc/connect";
import { GrpcFrames, grpcFrame } from "@mon/rpc/grpc";

/** In a response, this header offers to reuse the streams of the method on this connection. In a request, it accepts that offer. */
export const reuseHeader = "mon-reuse-stream";

/** No message is a single zero byte, because Protobuf has no field 0. */
export const endOfCall: Uint8Array = grpcFrame(Uint8Array.of(0));

export function isEndOfCall(message: Uint8Array): boolean {
  return message.length === 1 && message[0] === 0;
}

export function frameOf(schema: DescMessage, message: MessageInitShape<DescMessage>): Uint8Array {
  return grpcFrame(toBinary(schema, create(schema, message)));
}

/**
 * Reads the messages of a stream on demand, so that the other side can send ahead only as much as HTTP/2's window allows.
 *
 * @param truncated - the code of the error for a stream that ends inside a message
 */
export async function* messagesOf(
  stream: Http2Stream,
  messageBytesMax: number,
  truncated: Code,
): AsyncGenerator<Uint8Array, void> {
  const frames = new GrpcFrames({ messageBytesMax });
  const messages: Uint8Array[] = [];
  for await (const piece of stream.iterator({ destroyOnReturn: false })) {
    // Fields of bytes are views of their message, and those of a Buffer would not be copied by `slice`.
    frames.read(piece, ({ buffer, byteOffset, length }) =>
      messages.push(new Uint8Array(buffer, byteOffset, length)),
    );
    while (messages.length > 0) yield messages.shift()!;
  }
  if (frames.isInMessage) throw new ConnectError("the call ended in the middle of a message", truncated);
}
