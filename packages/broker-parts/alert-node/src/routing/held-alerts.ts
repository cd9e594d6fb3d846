import type { NotificationLog, OutgoingAlert } from "@mon/alerts/internal";

/**
 * Marks the held alerts that must not be sent. A resolved one may have fired again, and a firing one is outdated if another broker has
 * sent its end. All other firing alerts keep repeating.
 */
export function withholdOutdated(alerts: readonly OutgoingAlert[], log: NotificationLog): OutgoingAlert[] {
  const hasEnded = ({ state, labels, activeAtMs }: OutgoingAlert): boolean =>
    state === "resolved" ||
    log.entriesOf(labels.key).some((entry) => entry.state === "resolved" && entry.activeAtMs >= activeAtMs);
  return alerts.map((alert) =>
    alert.unconfirmed === "held" && hasEnded(alert) ? { ...alert, isUnready: true } : alert,
  );
}
