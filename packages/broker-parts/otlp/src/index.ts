/**
 * Receives metrics in OTLP, OpenTelemetry's protocol, over gRPC and HTTP, and submits them to an intake.
 */

export { classicHistogramBounds } from "./exponential-buckets.ts";
export { createMetricsRoute } from "./metrics-route.ts";
export { createMetricsService, MetricsExport } from "./metrics-service.ts";
export { metricsServiceLimits } from "./request-limits.ts";
export { WriterPeers } from "./writer-peers.ts";
