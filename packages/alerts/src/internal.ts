/**
 * Exports for mon's other packages. They are not part of the API, and may change in any minor release.
 *
 * @packageDocumentation
 */

export {
  type AcknowledgementChange,
  type AlertsChange,
  type AlertsCommand,
  agreedLimits,
  encodeAlertsCommand,
} from "./agreed/alerts-command.ts";
export { AlertsFsm } from "./agreed/alerts-fsm.ts";
export { fingerprintOf } from "./evaluate/alert.ts";
export { alertSeries, alertSeriesNames } from "./evaluate/alert-series.ts";
export { PastRecording } from "./evaluate/past-recording.ts";
export { recordedMatchers } from "./evaluate/recording-evaluator.ts";
export { canProduce } from "./evaluate/rule-identity.ts";
export { queryVector } from "./evaluate/rule-store.ts";
export { type AlertPeriod, readAlertHistory } from "./history/alert-history.ts";
export type { Acknowledgement } from "./notify/acknowledgement.ts";
export { AlertFeed } from "./notify/alert-feed.ts";
export { alertUrl } from "./notify/alert-url.ts";
export { compareAlerts, keyOf, type OutgoingAlert } from "./notify/channel.ts";
export { commonLabels, groupLabelsOf } from "./notify/grouping.ts";
export { type LogEntry, NotificationLog } from "./notify/notification-log.ts";
export { compileAlertMatchers, createSilenceFinder, createSilencer, type Silence } from "./notify/silence.ts";
export { notificationText } from "./notify/webhook-message.ts";
export { withPostedAlerts } from "./posted/beside-rules.ts";
export { type AlertPost, bytesOf, type PostedAlert } from "./posted/posted-alert.ts";
export { PostedEnds } from "./posted/posted-ends.ts";
export { PostedTable, postedLimits } from "./posted/posted-table.ts";
export { chatServices, createChat } from "./receivers/chat/chat.ts";
export { refusesContent } from "./receivers/http-post.ts";
export {
  type GroupNotification,
  type Integration,
  type RateLimit,
  RefusalError,
  type SendMessage,
} from "./receivers/integration.ts";
export { createWebhook } from "./receivers/integrations/webhook.ts";
export { deliverMail, type TlsAdvice } from "./receivers/mail-delivery.ts";
export { NotificationTemplates } from "./receivers/notification-templates.ts";
export { type ReceiversConfig, readReceivers, undefinedTemplates } from "./receivers/read-receivers.ts";
export { redact } from "./receivers/redaction.ts";
export type {
  HttpCredentials,
  HttpRequest,
  HttpResponse,
  IntegrationDeps,
  Mail,
  MailResult,
  SmtpServer,
  Transport,
} from "./receivers/transport.ts";
export { type Firing, replayRules, replayStepMs, replaySteps } from "./replay/replay-rules.ts";
export { readAlertmanagerConfig } from "./routing/alertmanager-config.ts";
export {
  type ClusterAlerts,
  type Dispatch,
  type DispatchConditions,
  Dispatcher,
  type DueMessage,
  type RoutedAlert,
} from "./routing/dispatcher.ts";
export { explainRoute, type RouteExplanation } from "./routing/explain-route.ts";
export { matcherText, parseMatcher } from "./routing/matchers.ts";
export { MergedAlerts } from "./routing/merged-alerts.ts";
export { publicConfigText } from "./routing/public-config.ts";
export { mutingIntervals, type Route } from "./routing/route.ts";
export { defaultReceiver, type Relabel, Routing, type RoutingOptions } from "./routing/routing.ts";
export { type Sender, standbyMsOf } from "./routing/senders.ts";
export { isWatchdog } from "./routing/watchdog.ts";
export { compareRuleFiles, editRuleFile, ruleIdOf } from "./rules/edit-rule-file.ts";
export { watchedQuery } from "./rules/watched-query.ts";
export { isAboutMon, isStarterAlert, isStarterRule, replacesStarterAlert } from "./starter-rules/identity.ts";
export { extendedLabels, includesLabels, type TargetLabels } from "./starter-rules/target-labels.ts";
export { starterRules } from "./starter-rules.ts";
