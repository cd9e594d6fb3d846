/**
 * The wire contract of mon (`mon.v1`): messages and service descriptors for protobuf-es and Connect.
 *
 * The comments that are generated from `proto/mon/v1` describe each message and field, with its unit.
 *
 * @packageDocumentation
 */
export * from "./gen/mon/v1/access_pb.ts";
export * from "./gen/mon/v1/admin_pb.ts";
export * from "./gen/mon/v1/alert_pb.ts";
export * from "./gen/mon/v1/backup_status_pb.ts";
export * from "./gen/mon/v1/board_pb.ts";
export * from "./gen/mon/v1/change_pb.ts";
export * from "./gen/mon/v1/claim_pb.ts";
export * from "./gen/mon/v1/cluster_pb.ts";
export * from "./gen/mon/v1/config_pb.ts";
export * from "./gen/mon/v1/delete_pb.ts";
export * from "./gen/mon/v1/enroll_pb.ts";
export * from "./gen/mon/v1/export_pb.ts";
export * from "./gen/mon/v1/finding_pb.ts";
export * from "./gen/mon/v1/fleet_pb.ts";
export * from "./gen/mon/v1/host_pb.ts";
export * from "./gen/mon/v1/import_pb.ts";
export * from "./gen/mon/v1/loss_pb.ts";
export * from "./gen/mon/v1/metadata_pb.ts";
export * from "./gen/mon/v1/monitor_pb.ts";
export * from "./gen/mon/v1/promql_pb.ts";
export * from "./gen/mon/v1/query_activity_pb.ts";
export * from "./gen/mon/v1/query_pb.ts";
export * from "./gen/mon/v1/report_pb.ts";
export * from "./gen/mon/v1/retention_pb.ts";
export * from "./gen/mon/v1/scaling_pb.ts";
export * from "./gen/mon/v1/scrape_group_pb.ts";
export * from "./gen/mon/v1/target_pb.ts";
export * from "./gen/mon/v1/usage_pb.ts";
