import type { Labels } from "@mon/promql";
import { type Alert, fingerprintOf } from "../evaluate/alert.ts";
import type { GroupNotification } from "../receivers/integration.ts";
import { Time } from "../template/time.ts";
import { alertUrl } from "./alert-url.ts";
import { commonLabels, type Notification } from "./grouping.ts";

/** An alert in Alertmanager's webhook format. */
export interface WebhookAlert {
  readonly status: "firing" | "resolved";
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
  /** RFC 3339. */
  readonly startsAt: string;
  /** RFC 3339. While the alert is firing, it is Go's zero time (year 1). */
  readonly endsAt: string;
  /** The alert's page; empty without an external URL. A posted alert keeps its sender's link. */
  readonly generatorURL: string;
  readonly fingerprint: string;
}

/** The body of Alertmanager's webhooks, version 4. */
export interface WebhookMessage {
  readonly version: "4";
  readonly groupKey: string;
  readonly truncatedAlerts: number;
  readonly status: "firing" | "resolved";
  readonly receiver: string;
  readonly groupLabels: Readonly<Record<string, string>>;
  readonly commonLabels: Readonly<Record<string, string>>;
  readonly commonAnnotations: Readonly<Record<string, string>>;
  readonly externalURL: string;
  readonly alerts: readonly WebhookAlert[];
  /** Why the group is sent, such as `first notification`. Only the receivers of an `alertmanager.yml` get this and `routeLabels`. */
  readonly notification_reason?: string;
  readonly routeLabels?: Readonly<Record<string, string>>;
}

/** Maximum number of alerts in one message. The rest are counted in `truncatedAlerts`. */
const alertsMax = 500;

/** Builds the webhook body of a notification. `externalUrl` is the URL at which users reach the server. */
export function webhookMessage(notification: Notification, externalUrl: string): WebhookMessage {
  return messageOf(notification, externalUrl, alertsMax);
}

/** Builds the body that Alertmanager would send if it got the alerts from Prometheus. It holds all alerts. */
export function alertmanagerMessage(notification: GroupNotification, externalUrl: string): WebhookMessage {
  const message = messageOf(notification, externalUrl, Number.POSITIVE_INFINITY);
  return {
    ...message,
    groupKey: notification.groupKey,
    notification_reason: notification.reason ?? "unknown",
    // Alertmanager quotes the name for use in a regular expression.
    receiver: notification.receiver.replaceAll(/[\\.+*?()|[\]{}^$]/g, "\\$&"),
    alerts: notification.alerts.map(({ activeAtMs, firedAtMs = activeAtMs, resolvedAtMs }, i) => ({
      ...message.alerts[i]!,
      startsAt: Time.fromMs(firedAtMs).json,
      ...(resolvedAtMs !== undefined && { endsAt: Time.fromMs(resolvedAtMs).json }),
    })),
  };
}

function messageOf(notification: Notification, externalUrl: string, countMax: number): WebhookMessage {
  const { groupLabels, status, alerts } = notification;
  return {
    version: "4",
    groupKey: `{}:${groupLabels}`,
    truncatedAlerts: Math.max(0, alerts.length - countMax),
    status,
    receiver: "mon",
    groupLabels: Object.fromEntries(groupLabels),
    commonLabels: Object.fromEntries(commonLabels(alerts.map(({ labels }) => labels))),
    commonAnnotations: commonAnnotations(alerts),
    externalURL: externalUrl,
    alerts: alerts.slice(0, countMax).map((alert) => webhookAlert(alert, externalUrl)),
  };
}

function webhookAlert(alert: Alert, externalUrl: string): WebhookAlert {
  const { labels, annotations, state, activeAtMs, resolvedAtMs } = alert;
  return {
    status: state === "resolved" ? "resolved" : "firing",
    labels: Object.fromEntries(labels),
    annotations: Object.fromEntries(annotations),
    startsAt: new Date(activeAtMs).toISOString(),
    endsAt: resolvedAtMs === undefined ? "0001-01-01T00:00:00Z" : new Date(resolvedAtMs).toISOString(),
    generatorURL: alert.posted?.generatorUrl ?? alertUrl(externalUrl, alert),
    fingerprint: fingerprintOf(labels),
  };
}

function commonAnnotations(alerts: readonly Alert[]): Record<string, string> {
  const [first, ...others] = alerts;
  return Object.fromEntries(
    [...(first?.annotations ?? [])].filter(([name, text]) =>
      others.every(({ annotations }) => annotations.get(name) === text),
    ),
  );
}

/** Formats a notification as plain text: a title, and one line for each alert. */
export function notificationText({ status, alerts, groupLabels }: Notification): {
  title: string;
  lines: string[];
} {
  const firing = alerts.filter(({ state }) => state === "firing").length;
  const name =
    groupLabels.get("alertname") ||
    commonLabels(alerts.map(({ labels }) => labels)).get("alertname") ||
    "alerts";
  return {
    title: status === "firing" ? `${name}: ${firing} firing` : `${name}: resolved`,
    lines: alerts.slice(0, alertsMax).map((alert) => `${alert.state}: ${alertText(alert)}`),
  };
}

function alertText({ labels, annotations }: Alert): string {
  return annotations.get("summary") || annotations.get("description") || shortLabels(labels);
}

function shortLabels(labels: Labels): string {
  return [...labels].map(([name, value]) => `${name}=${value}`).join(" ");
}
