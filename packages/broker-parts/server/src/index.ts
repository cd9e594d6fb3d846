/**
 * A broker's client-facing gRPC and HTTP servers: reports, queries, status, access control, health, metrics and the console.
 *
 * @packageDocumentation
 */

export { AccessControl } from "./access/access-control.ts";
export { createAccessService } from "./access/access-service.ts";
export { createBoardService } from "./boards/board-service.ts";
export { certificateFactsOf } from "./health/certificate-facts.ts";
export { clusterFactsOf } from "./health/cluster-facts.ts";
export { httpRoutes } from "./http-routes.ts";
export { Lifecycle } from "./lifecycle.ts";
export { MetricDescriptions } from "./metric-metadata/metric-descriptions.ts";
export { BrokerAvailability } from "./observe/broker-availability.ts";
export { addCollisionMetrics, collisionFactsOf } from "./observe/collision-metrics.ts";
export { createMetrics } from "./observe/metrics.ts";
export { ReportAges } from "./observe/report-ages.ts";
export { Telemetry } from "./observe/telemetry.ts";
export { CallerPorts, type CallerServices } from "./ports/caller-ports.ts";
export { Page } from "./ports/page.ts";
export { RefusedNames } from "./ports/refused-names.ts";
export type { TlsFiles } from "./ports/server-tls.ts";
export { loadPromql } from "./prometheus-api/load-promql.ts";
export { Readiness } from "./readiness.ts";
export { createAdminService } from "./services/admin-service.ts";
export { createFleetResources } from "./services/fleet-resources.ts";
export { guardedQuery } from "./services/guarded-query.ts";
export { createHostLookup } from "./services/host-lookup.ts";
export { Liveness } from "./services/liveness.ts";
export { MetadataWriter } from "./services/metadata-writer.ts";
export { MonitorHandlers } from "./services/monitor-service.ts";
export type { QueryDeps } from "./services/query-deps.ts";
export { createQueryService } from "./services/query-service.ts";
