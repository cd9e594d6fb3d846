import type { Alert } from "@mon/alerts";
import type { HostStates } from "./host-states.ts";

/** What decides whether the alerts of the starter rules are sent now. */
export interface OutageFacts {
  /** The alerts of the starter rules that this broker evaluates. */
  readonly alerts: readonly Alert[];
  readonly hostStates: HostStates;
  readonly isSilenced: (labels: Alert["labels"]) => boolean;
  /** Whether an alert is still waiting for its evaluation to finish. */
  readonly isUnready: (labels: Alert["labels"]) => boolean;
  readonly nowMs: number;
}

/** From this many failing hosts on, their notification waits until all of them are down. */
const massHostsMin = 5;
/** The limit of that wait, in milliseconds. */
const gatherMsMax = 120_000;

/** Returns the alerts whose first notification must wait, so that one outage causes one message (P12). It is a pure function. */
export function postponedAlerts(facts: OutageFacts): readonly Alert[] {
  const active = facts.alerts.filter(
    ({ state, labels }) => state !== "resolved" && !facts.isSilenced(labels),
  );
  const unsent = active.filter(({ state, notifiedAtMs }) => state === "firing" && notifiedAtMs === undefined);
  // The other alerts of an isolated broker follow from its isolation, and would blame brokers that are healthy.
  if (active.some(isIsolation))
    return unsent.filter((alert) => !isIsolation(alert) && alert.labels.get("severity") !== "none");
  const down = unsent.filter(isHostDown);
  return isStillSpreading(down, facts) ? down : [];
}

/** Whether these alerts are the first of a mass failure. Hosts with longer intervals, or other owners, go down later. */
function isStillSpreading(
  down: readonly Alert[],
  { alerts, hostStates, isUnready, nowMs }: OutageFacts,
): boolean {
  if (down.length === 0 || down.some(({ firedAtMs = 0 }) => nowMs - firedAtMs >= gatherMsMax)) return false;
  const named = new Set<string>();
  for (const alert of alerts)
    if (isHostDown(alert) && alert.state === "firing" && !isUnready(alert.labels))
      named.add(alert.labels.get("instance"));
  let expected = 0;
  // The suspect hosts of a late sender are another outage, and must not delay this one.
  for (const [instance, isUp, state, lateSender] of hostStates()) {
    const isExpected = (!isUp || (state === "suspect" && lateSender === undefined)) && !named.has(instance);
    if (isExpected && down.length + ++expected >= massHostsMin) return true;
  }
  return false;
}

function isIsolation(alert: Alert): boolean {
  return nameOf(alert) === "MonBrokerIsolated";
}

function isHostDown(alert: Alert): boolean {
  return nameOf(alert) === "HostDown";
}

function nameOf({ labels }: Alert): string {
  return labels.get("alertname");
}
