import type { Labels } from "@mon/promql";
import type { AlertingRule } from "../rules/rule.ts";
import type { Alert } from "./alert.ts";
import type { RuleSample, RuleStore } from "./rule-store.ts";

/** How old the last sample of an alert may be for it to go on. */
const restoreMsMax = 3_600_000;

const series = {
  /** Prometheus's: 1, with the state as `alertstate`. */
  state: "ALERTS",
  /** Prometheus's: since when the series is there that the alert is about, in seconds since the Unix epoch. */
  active: "ALERTS_FOR_STATE",
  /** Since when that series is gone, where `keep_firing_for` keeps the alert; the same unit. */
  kept: "mon_alert_kept_since_seconds",
  /**
   * When all receivers had been told that it fires, so that another broker does not tell them again; the same unit. It outlasts the
   * others until they were told of its end, so that another broker does tell them that.
   */
  notified: "mon_alert_notified_seconds",
} as const;

export const alertSeriesNames: ReadonlySet<string> = new Set(Object.values(series));

/** The series that an alert has in the store, from which another process goes on. */
export function samplesOfAlert(alert: Alert): RuleSample[] {
  const { labels, state, activeAtMs, keepFiringSinceMs, notifiedAtMs } = alert;
  const sample = (name: string, value: number): RuleSample => ({
    labels: labels.with("__name__", name),
    value,
  });
  const notified = notifiedAtMs === undefined ? [] : [sample(series.notified, notifiedAtMs / 1_000)];
  if (state === "resolved") return notified;
  return [
    { labels: labels.with("__name__", series.state).with("alertstate", state), value: 1 },
    sample(series.active, activeAtMs / 1_000),
    ...(keepFiringSinceMs === undefined ? [] : [sample(series.kept, keepFiringSinceMs / 1_000)]),
    ...notified,
  ];
}

interface StoredAlert {
  readonly labels: Labels;
  state?: "firing" | "pending";
  activeAtMs?: number;
  keptSinceMs?: number;
  notifiedAtMs?: number;
}

/**
 * The alerts of a rule as their series tell.
 *
 * @param atMs - the instant from which the rule is evaluated again
 */
export async function restoreAlerts(
  store: Pick<RuleStore, "select">,
  rule: AlertingRule,
  atMs: number,
): Promise<Alert[]> {
  const found = new Map<string, StoredAlert>();
  const request = {
    matchers: [
      { label: "__name__", type: "=~", value: [...alertSeriesNames].join("|") },
      { label: "alertname", type: "=", value: rule.name },
    ],
    ...{ afterMs: atMs - restoreMsMax, untilMs: atMs, lastOnly: true },
  } as const;
  for await (const batch of store.select(request)) {
    for (const { labels: stored, values } of batch) {
      const last = values.length - 1;
      // The rule ended this series itself, with a stale marker; its values are never NaN.
      if (last < 0 || Number.isNaN(values[last])) continue;
      const labels = stored.with("__name__", "").with("alertstate", "");
      if (!isOfRule(labels, rule)) continue;
      const alert = found.get(labels.key) ?? { labels };
      found.set(labels.key, alert);
      const name = stored.get("__name__");
      if (name === series.active) alert.activeAtMs = Math.round(values[last]! * 1_000);
      else if (name === series.kept) alert.keptSinceMs = Math.round(values[last]! * 1_000);
      else if (name === series.notified) alert.notifiedAtMs = Math.round(values[last]! * 1_000);
      // Where one process wrote that it is pending and another that it fires, it fires.
      else if (alert.state !== "firing")
        alert.state = stored.get("alertstate") === "firing" ? "firing" : "pending";
    }
  }
  return [...found.values()].flatMap(({ labels, state, activeAtMs, keptSinceMs, notifiedAtMs }): Alert[] => {
    // The first evaluation gives it its value and its annotations, unless it has ended meanwhile.
    const unknown = { annotations: new Map<string, string>(), value: Number.NaN };
    if (state === undefined && notifiedAtMs !== undefined) {
      const times = { activeAtMs: notifiedAtMs, firedAtMs: notifiedAtMs, notifiedAtMs, resolvedAtMs: atMs };
      return [{ labels, state: "resolved", keepFiringSinceMs: undefined, ...unknown, ...times }];
    }
    if (state === undefined || activeAtMs === undefined) return [];
    const firedAtMs = state === "firing" ? activeAtMs + rule.forMs : undefined;
    const times = {
      activeAtMs,
      firedAtMs,
      keepFiringSinceMs: keptSinceMs,
      resolvedAtMs: undefined,
      notifiedAtMs,
    };
    return [{ labels, state, ...unknown, ...times }];
  });
}

/** Whether the labels that a rule sets are there: another one may have the same name. */
function isOfRule(labels: Labels, rule: AlertingRule): boolean {
  return rule.labels.every(([name, text]) => text.includes("{{") || labels.get(name) === text);
}
