import { FrameReader } from "@mon/base/internal";
import { RaftError } from "@mon/raft";

/** Creates a reader for the gRPC frames of a peer. Invalid frames throw RAFT_MALFORMED. */
export function framesOfPeer(messageBytesMax: number): FrameReader {
  return new FrameReader({
    messageBytesMax,
    errorOf: ({ message }) => new RaftError("RAFT_MALFORMED", message),
  });
}
