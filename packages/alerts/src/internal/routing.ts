/** Alertmanager's configuration file and its routing of alerts, for the other packages of mon. */
export type { OutgoingAlert } from "../notify/channel.ts";
export { commonLabels } from "../notify/grouping.ts";
export { type LogEntry, NotificationLog } from "../notify/notification-log.ts";
export { readAlertmanagerConfig } from "../routing/alertmanager-config.ts";
export {
  type ClusterAlerts,
  type Dispatch,
  type DispatchConditions,
  Dispatcher,
} from "../routing/dispatcher.ts";
export { explainRoute, type RouteExplanation } from "../routing/explain-route.ts";
export { MergedAlerts } from "../routing/merged-alerts.ts";
export { type Relabel, Routing, type RoutingOptions } from "../routing/routing.ts";
export { type Sender, standbyMsOf } from "../routing/senders.ts";
export { isWatchdog } from "../routing/watchdog.ts";
export {
  isAboutMon,
  isStarterAlert,
  isStarterRule,
  replacesStarterAlert,
} from "../starter-rules/identity.ts";
export { extendedLabels, includesLabels, type TargetLabels } from "../starter-rules/target-labels.ts";
