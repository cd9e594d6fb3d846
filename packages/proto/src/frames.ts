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
  isPlainGrpc,
  type RequestHead,
  writeFrameHead,
} from "@mon/base";
