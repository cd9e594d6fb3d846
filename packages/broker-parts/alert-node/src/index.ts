/**
 * How the brokers of a cluster evaluate rules and notify people of alerts: rule files, groups that move between brokers, receivers,
 * silences, and Prometheus's API of rules and alerts.
 *
 * @packageDocumentation
 */
export type { AlertAgreement } from "./agreement.ts";
export type { AlertCluster } from "./alert-cluster.ts";
export { AlertNode, type AlertNodeDeps, type MemberGate } from "./alert-node.ts";
export { checkAlertFiles, checkAlertsConfig } from "./check-config.ts";
export type { QueryLimits } from "./inspect/limited-read.ts";
export type { StoredSeries } from "./shared-reads.ts";
