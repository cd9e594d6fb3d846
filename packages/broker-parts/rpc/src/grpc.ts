/**
 * gRPC on Node's HTTP/2 streams, for calls that are too frequent to pass through Connect.
 *
 * @packageDocumentation
 */

export { isPlainGrpc } from "@mon/base/internal";
export { grpcFrame } from "@mon/proto/frames";
export { GrpcFrames } from "./grpc-frames.ts";
