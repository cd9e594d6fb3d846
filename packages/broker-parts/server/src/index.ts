/**
 * A broker's client-facing gRPC and HTTP servers: reports, queries, status, access control, health, metrics and the console.
 */

export { AccessControl } from "./access/access-control.ts";
export { createAccessService } from "./access/access-service.ts";
export { OwnAgent } from "./access/own-agent.ts";
export { createBoardService } from "./boards/board-service.ts";
export { certificateFactsOf } from "./health/certificate-facts.ts";
export { clusterFactsOf } from "./health/cluster-facts.ts";
export { httpRoutes } from "./http-routes.ts";
export { Lifecycle } from "./lifecycle.ts";
export { MetricDescriptions } from "./metric-metadata/metric-descriptions.ts";
export { AvailabilityPeers } from "./observe/availability-peers.ts";
export { BrokerAvailability } from "./observe/broker-availability.ts";
export { readClusterEvents, scalingEvents } from "./observe/cluster-events.ts";
export { addCollisionMetrics, collisionFactsOf } from "./observe/collision-metrics.ts";
export { createMetrics } from "./observe/metrics.ts";
export { addSampleMetric } from "./observe/protocol-metrics.ts";
export { ReportAges } from "./observe/report-ages.ts";
export { Telemetry } from "./observe/telemetry.ts";
export { CallerPorts, type CallerServices } from "./ports/caller-ports.ts";
export { ConnectionRefusals } from "./ports/connection-refusals.ts";
export { Page } from "./ports/page.ts";
export { RefusedNames } from "./ports/refused-names.ts";
export type { TlsFiles } from "./ports/server-tls.ts";
export { loadPromql } from "./prometheus-api/load-promql.ts";
export { QueryActivityNode } from "./query-activity/query-activity-node.ts";
export { QueryLog } from "./query-activity/query-log.ts";
export { ReadReadiness } from "./read-readiness.ts";
export { Readiness } from "./readiness.ts";
export { FailedWrites } from "./rejections/failed-writes.ts";
export { RejectionFile } from "./rejections/rejection-file.ts";
export { addRejectionMetrics } from "./rejections/rejection-metrics.ts";
export { createAdminService } from "./services/admin-service.ts";
export { createFleetResources } from "./services/fleet-resources.ts";
export { callOf, runQuery } from "./services/guarded-query.ts";
export { createHostLookup } from "./services/host-lookup.ts";
export { Liveness } from "./services/liveness.ts";
export { LoadShedder } from "./services/load-shedder.ts";
export { MetadataWriter } from "./services/metadata-writer.ts";
export { MonitorHandlers } from "./services/monitor-service.ts";
export type { QueryDeps } from "./services/query-deps.ts";
export { createQueryService } from "./services/query-service.ts";
export { MemoryOutlook } from "./usage/memory-outlook.ts";
export { countOwnedSeries } from "./usage/owned-series.ts";
