import { alertList, KeyValues, TaggedStruct, withStatus } from "../template/alertmanager-types.ts";
import { Time } from "../template/time.ts";
import type { WebhookAlert, WebhookMessage } from "./webhook-message.ts";

/** Returns Alertmanager's `Data`, the value of `.` in the template of a notification. */
export function templateDataOf(message: WebhookMessage): TaggedStruct {
  const alerts = message.alerts.map(alertOf);
  const fields = {
    Receiver: message.receiver,
    Status: message.status,
    Alerts: alertList(alerts),
    NotificationReason:
      message.notification_reason ?? (message.status === "resolved" ? "all alerts resolved" : "unknown"),
    GroupLabels: new KeyValues(Object.entries(message.groupLabels)),
    CommonLabels: new KeyValues(Object.entries(message.commonLabels)),
    CommonAnnotations: new KeyValues(Object.entries(message.commonAnnotations)),
    RouteLabels: new KeyValues(Object.entries(message.routeLabels ?? {})),
    ExternalURL: message.externalURL,
    // These two are mon's shorthands for `.Alerts.Firing` and `.Alerts.Resolved`.
    Firing: withStatus(alerts, "firing"),
    Resolved: withStatus(alerts, "resolved"),
  };
  return new TaggedStruct("template.Data", fields, message);
}

function alertOf(alert: WebhookAlert): TaggedStruct {
  const fields = {
    Status: alert.status,
    Labels: new KeyValues(Object.entries(alert.labels)),
    Annotations: new KeyValues(Object.entries(alert.annotations)),
    StartsAt: Time.parse(alert.startsAt) ?? Time.zero,
    EndsAt: Time.parse(alert.endsAt) ?? Time.zero,
    GeneratorURL: alert.generatorURL,
    Fingerprint: alert.fingerprint,
  };
  return new TaggedStruct("template.Alert", fields, alert);
}
