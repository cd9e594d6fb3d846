/** Alertmanager's configuration file and its routing of alerts, for the other packages of mon. */

export { agreedLimits } from "../agreed/alerts-command.ts";
export type { OutgoingAlert } from "../notify/channel.ts";
export { compareAlerts, keyOf } from "../notify/channel.ts";
export { commonLabels, groupLabelsOf } from "../notify/grouping.ts";
export { type LogEntry, NotificationLog } from "../notify/notification-log.ts";
export { compileAlertMatchers, createSilenceFinder } from "../notify/silence.ts";
export { withPostedAlerts } from "../posted/beside-rules.ts";
export { type AlertPost, bytesOf, type PostedAlert } from "../posted/posted-alert.ts";
export { PostedEnds } from "../posted/posted-ends.ts";
export { PostedTable, postedLimits } from "../posted/posted-table.ts";
export { readAlertmanagerConfig } from "../routing/alertmanager-config.ts";
export {
  type ClusterAlerts,
  type Dispatch,
  type DispatchConditions,
  Dispatcher,
  type DueMessage,
  type RoutedAlert,
} from "../routing/dispatcher.ts";
export { explainRoute, type RouteExplanation } from "../routing/explain-route.ts";
export { matcherText, parseMatcher } from "../routing/matchers.ts";
export { MergedAlerts } from "../routing/merged-alerts.ts";
export { publicConfigText } from "../routing/public-config.ts";
export { mutingIntervals, type Route } from "../routing/route.ts";
export { defaultReceiver, type Relabel, Routing, type RoutingOptions } from "../routing/routing.ts";
export { type Sender, standbyMsOf } from "../routing/senders.ts";
export { isWatchdog } from "../routing/watchdog.ts";
export {
  isAboutMon,
  isStarterAlert,
  isStarterRule,
  replacesStarterAlert,
} from "../starter-rules/identity.ts";
export { extendedLabels, includesLabels, type TargetLabels } from "../starter-rules/target-labels.ts";
