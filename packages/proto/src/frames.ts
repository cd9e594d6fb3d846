/**
 * gRPC's message framing, without a gRPC library.
 *
 * @packageDocumentation
 */
export {
  FrameReader,
  type FrameReaderOptions,
  frameHeadBytes,
  grpcFrame,
  writeFrameHead,
} from "./frame-reader.ts";
export { isPlainGrpc, type RequestHead } from "./plain-grpc.ts";
