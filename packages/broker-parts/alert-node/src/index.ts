/**
 * Alerting for a broker cluster: rule files, rule groups that fail over between brokers, receivers, silences, and
 * Prometheus's rules and alerts API.
 */

export type { AlertCluster } from "./alert-cluster.ts";
export { AlertNode } from "./alert-node.ts";
export { checkAlertFiles, checkAlertRouting, checkAlertsConfig } from "./check-config.ts";
export { externalLabelsOf } from "./outgoing-labels.ts";
export type { AlertmanagerEndpoint, PrometheusSettings } from "./prometheus-settings.ts";
