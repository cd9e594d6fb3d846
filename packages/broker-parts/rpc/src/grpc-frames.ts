import { Code, ConnectError } from "@connectrpc/connect";
import type { MessageError } from "@mon/proto/check";
import { FrameReader, type FrameReaderOptions } from "@mon/proto/frames";

/** Reads the gRPC frames of an incoming call. An invalid frame throws the {@link ConnectError} with which the call should end. */
export class GrpcFrames extends FrameReader {
  constructor(options: Omit<FrameReaderOptions, "errorOf">) {
    super({ ...options, errorOf: connectError });
  }
}

function connectError({ code, message }: MessageError): ConnectError {
  return new ConnectError(
    message,
    code === "MESSAGE_TOO_LARGE" ? Code.ResourceExhausted : Code.InvalidArgument,
  );
}
