import type { Alert } from "../evaluate/alert.ts";
import type { OutgoingAlert } from "../notify/channel.ts";
import type { Relabel } from "../routing/routing.ts";

/**
 * Adds posted alerts to those of rules, so that each label set occurs once. A rule's firing alert hides a posted one that has its labels,
 * with or without the external ones. Its end also ends the posted one, until that is posted again.
 *
 * @returns all alerts, and the hidden ones that must not reappear when the rule's alert is no longer reported
 */
export function withPostedAlerts(
  ofRules: readonly OutgoingAlert[],
  posted: readonly OutgoingAlert[],
  relabel: Relabel,
): Record<"alerts" | "obsolete", readonly OutgoingAlert[]> {
  if (posted.length === 0) return { alerts: ofRules, obsolete: [] };
  const visible = new Map(posted.map((alert) => [alert.labels.key, alert]));
  const obsolete: OutgoingAlert[] = [];
  const kept = ofRules.filter((ofRule) => {
    if (ofRule.state === "pending") return true;
    const keys = [ofRule.labels.key, (relabel(ofRule.labels) ?? ofRule.labels).key];
    for (const key of keys) {
      const same = visible.get(key);
      if (same === undefined || outlasts(same, ofRule)) continue;
      visible.delete(key);
      if (same.state === "resolved" || ofRule.state === "resolved") obsolete.push(same);
    }
    return !keys.some((key) => visible.has(key));
  });
  return { alerts: [...kept, ...visible.values()], obsolete };
}

function outlasts(alert: Alert, { resolvedAtMs }: Alert): boolean {
  if (alert.posted === undefined || resolvedAtMs === undefined) return false;
  return Math.min(alert.posted.updatedAtMs, alert.posted.endsAtMs) > resolvedAtMs;
}
