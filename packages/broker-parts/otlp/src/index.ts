/**
 * OpenTelemetry's protocol for metrics, OTLP, by gRPC and by HTTP, mapped to intake.
 *
 * @packageDocumentation
 */
export { createMetricsRoute } from "./metrics-route.ts";
export { createMetricsService, MetricsExport } from "./metrics-service.ts";
export { metricsServiceLimits } from "./request-limits.ts";
