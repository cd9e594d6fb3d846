/**
 * Prometheus's query API over what a broker stores.
 *
 * @packageDocumentation
 */

export { createChangeService } from "./changes/change-service.ts";
export { createDeleteService, deleteRoutes } from "./delete/delete-api.ts";
export { createExportService, exportRoutes } from "./export/export-api.ts";
export type { ExportDeps } from "./export/export-deps.ts";
export { prometheusRoutes } from "./prometheus-api/prometheus-routes.ts";
export { createPromqlService } from "./prometheus-api/promql-service.ts";
export { readAccess } from "./prometheus-api/read-access.ts";
export { UsageNode } from "./usage/usage-node.ts";
