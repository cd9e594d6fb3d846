/**
 * The services between brokers, OTLP, and the readers of JSON. They are not part of the API, and may change in any minor release.
 *
 * @packageDocumentation
 */

export { JsonReader, shownText } from "./check/json-reader.ts";
export { type Instant, instantFromRfc3339 } from "./check/rfc3339.ts";
export * from "./gen/google/rpc/status_pb.ts";
export * from "./gen/mon/v1/alert_peer_pb.ts";
export * from "./gen/mon/v1/availability_peer_pb.ts";
export * from "./gen/mon/v1/claim_peer_pb.ts";
export * from "./gen/mon/v1/config_peer_pb.ts";
export * from "./gen/mon/v1/enroll_peer_pb.ts";
export * from "./gen/mon/v1/flush_pb.ts";
export * from "./gen/mon/v1/ha_peer_pb.ts";
export * from "./gen/mon/v1/host_peer_pb.ts";
export * from "./gen/mon/v1/loss_peer_pb.ts";
export * from "./gen/mon/v1/metadata_peer_pb.ts";
export * from "./gen/mon/v1/otlp_peer_pb.ts";
export * from "./gen/mon/v1/peer_pb.ts";
export * from "./gen/mon/v1/query_activity_peer_pb.ts";
export * from "./gen/mon/v1/query_part_peer_pb.ts";
export * from "./gen/mon/v1/raft_pb.ts";
export * from "./gen/mon/v1/replica_pb.ts";
export * from "./gen/mon/v1/retention_peer_pb.ts";
export * from "./gen/mon/v1/scan_peer_pb.ts";
export * from "./gen/mon/v1/scrape_group_peer_pb.ts";
export * from "./gen/mon/v1/target_peer_pb.ts";
export * from "./gen/mon/v1/usage_peer_pb.ts";
export * from "./gen/opentelemetry/proto/collector/metrics/v1/metrics_service_pb.ts";
export * from "./gen/opentelemetry/proto/common/v1/common_pb.ts";
export * from "./gen/opentelemetry/proto/metrics/v1/metrics_pb.ts";
export * from "./gen/opentelemetry/proto/resource/v1/resource_pb.ts";
