import { FrameReader } from "@mon/proto/frames";
import { RaftError } from "@mon/raft";

/** Reads the frames of a call with a peer; refuses with RAFT_MALFORMED. */
export function framesOfPeer(messageBytesMax: number): FrameReader {
  return new FrameReader({
    messageBytesMax,
    errorOf: ({ message }) => new RaftError("RAFT_MALFORMED", message),
  });
}
