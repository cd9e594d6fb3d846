/**
 * Alerting for a broker cluster: rule files, rule groups that fail over between brokers, receivers, silences, and
 * Prometheus's rules and alerts API.
 *
 * @packageDocumentation
 */

export type { MemberGate } from "@mon/rpc/internal";
export type { AlertCluster } from "./alert-cluster.ts";
export { AlertNode, type AlertNodeDeps } from "./alert-node.ts";
export { checkAlertFiles, checkAlertRouting, checkAlertsConfig } from "./check-config.ts";
export type { WriteAvailability } from "./evaluation/coordinator.ts";
export type { QueryLimits } from "./inspect/limited-read.ts";
export { externalLabelsOf } from "./outgoing-labels.ts";
export type { AlertmanagerEndpoint, PrometheusSettings } from "./prometheus-settings.ts";
export type { StoredSeries } from "./shared-reads.ts";
