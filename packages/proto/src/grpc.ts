/**
 * Protocols that every gRPC server speaks: health checking and reflection.
 *
 * @packageDocumentation
 */
export * from "./gen/grpc/health/v1/health_pb.ts";
export * from "./gen/grpc/reflection/v1/reflection_pb.ts";
// These are renamed, because v1alpha has the same names as v1.
export {
  ServerReflection as ServerReflectionAlpha,
  type ServerReflectionRequest as ServerReflectionAlphaRequest,
} from "./gen/grpc/reflection/v1alpha/reflection_pb.ts";
