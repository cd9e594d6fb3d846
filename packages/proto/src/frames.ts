/**
 * gRPC's message framing, without a gRPC library.
 *
 * @packageDocumentation
 */

export { FrameReader, type FrameReaderOptions, grpcFrame } from "@mon/base/internal";
