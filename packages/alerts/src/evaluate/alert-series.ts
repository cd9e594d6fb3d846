import type { Labels, SelectRequest } from "@mon/promql";
import type { Alert } from "./alert.ts";
import type { RuleSample, RuleStore } from "./rule-store.ts";

/** The names of the series that store the state of an alert. */
export const alertSeries = {
  /** As in Prometheus, the value is 1 and the label `alertstate` holds the state. */
  state: "ALERTS",
  /** As in Prometheus, the value is the time when the alert became active, in seconds since the Unix epoch. */
  active: "ALERTS_FOR_STATE",
  /** If the alert was pending before it fired: the time when it began to fire, in Unix seconds. */
  fired: "mon_alert_fired_seconds",
  /** While only `keep_firing_for` keeps the alert firing: the time when its condition stopped holding, in Unix seconds. */
  kept: "mon_alert_kept_since_seconds",
  /**
   * The time when all receivers had been notified that the alert fires, in Unix seconds. A broker that takes over uses it
   * to avoid a duplicate notification. This series continues after the alert resolves, until the resolved notification is
   * delivered, so that such a broker still sends that one.
   */
  notified: "mon_alert_notified_seconds",
} as const;

export const alertSeriesNames: ReadonlySet<string> = new Set(Object.values(alertSeries));

/** Returns the samples that persist an alert's state, so that another process can restore it. */
function samplesOfAlert(alert: Alert): RuleSample[] {
  const { labels, state, activeAtMs, firedAtMs = activeAtMs, keepFiringSinceMs, notifiedAtMs } = alert;
  const sample = (name: string, value: number): RuleSample => ({
    labels: labels.with("__name__", name),
    value,
  });
  const notified = notifiedAtMs === undefined ? [] : [sample(alertSeries.notified, notifiedAtMs / 1_000)];
  if (state === "resolved") return notified;
  return [
    { labels: labels.with("__name__", alertSeries.state).with("alertstate", state), value: 1 },
    sample(alertSeries.active, activeAtMs / 1_000),
    ...(firedAtMs > activeAtMs ? [sample(alertSeries.fired, firedAtMs / 1_000)] : []),
    ...(keepFiringSinceMs === undefined ? [] : [sample(alertSeries.kept, keepFiringSinceMs / 1_000)]),
    ...notified,
  ];
}

/** Yields the samples of several alerts, which it builds only as they are read. */
export function* samplesOfAlerts(alerts: readonly Alert[]): Generator<RuleSample, void> {
  for (const alert of alerts) yield* samplesOfAlert(alert);
}

/** Returns the label sets of all series that store these alerts. */
export function seriesOfAlerts(alerts: readonly Alert[]): Labels[] {
  return alerts.flatMap(samplesOfAlert).map(({ labels }) => labels);
}

/** An alert restored from its series. It has no annotations and no value, and `firedAtMs` is `activeAtMs` unless it was stored. */
export interface StoredAlert {
  readonly alert: Alert;
  /** The timestamp of its last sample. */
  readonly writtenAtMs: number;
}

/** The last values of an alert's series. */
interface Parts {
  readonly labels: Labels;
  writtenAtMs: number;
  state?: "firing" | "pending";
  activeAtMs?: number | undefined;
  endedAtMs?: number;
  firedAtMs?: number;
  keptSinceMs?: number;
  notifiedAtMs?: number;
}

const unknown = { annotations: new Map<string, string>(), value: Number.NaN } as const;

/**
 * Reads the stored alerts with this name whose series have not ended. An alert with only a `notified` series is returned as
 * resolved, because its resolved notification is still pending.
 *
 * @returns also the times at which alerts stopped being active, by `labels.key`
 */
export async function readAlerts(
  store: Pick<RuleStore, "select">,
  name: string,
  afterMs: number,
  untilMs: number,
  openSinceMs?: (labels: Labels) => number | undefined,
): Promise<{ alerts: StoredAlert[]; endedAtMs: ReadonlyMap<string, number | undefined> }> {
  const matchers = [
    { label: "__name__", type: "=~", value: [...alertSeriesNames].join("|") },
    { label: "alertname", type: "=", value: name },
  ] as const;
  const found = await readParts(store, { matchers, afterMs, untilMs, lastOnly: true });
  for (const parts of found) {
    if (parts.state !== undefined || parts.endedAtMs === undefined) continue;
    const sinceMs = openSinceMs?.(parts.labels);
    if (sinceMs === undefined || sinceMs >= parts.endedAtMs) continue;
    parts.activeAtMs = sinceMs;
    // The `notified` series is missing if only some receivers were told, or if the alert ended soon after its group had moved.
    parts.notifiedAtMs ??= sinceMs;
  }
  const alerts = found.flatMap((parts): StoredAlert[] => {
    const { labels, state, activeAtMs, keptSinceMs, notifiedAtMs, writtenAtMs } = parts;
    if (state === undefined && notifiedAtMs !== undefined)
      return [{ alert: { ...notifiedAlert(parts), state: "resolved", resolvedAtMs: untilMs }, writtenAtMs }];
    if (state === undefined || activeAtMs === undefined) return [];
    const alert: Alert = {
      ...unknown,
      labels,
      state,
      activeAtMs,
      firedAtMs: state === "firing" ? Math.max(activeAtMs, parts.firedAtMs ?? 0) : undefined,
      keepFiringSinceMs: keptSinceMs,
      resolvedAtMs: undefined,
      notifiedAtMs,
    };
    return [{ alert, writtenAtMs }];
  });
  return { alerts, endedAtMs: new Map(found.map(({ labels, endedAtMs }) => [labels.key, endedAtMs])) };
}

/**
 * Reads the alerts of all rules that receivers believe to be firing. Alerts written by an external Prometheus are not
 * included.
 */
export async function readNotifiedAlerts(
  store: Pick<RuleStore, "select">,
  afterMs: number,
  untilMs: number,
  openSinceMs?: (labels: Labels) => number | undefined,
): Promise<StoredAlert[]> {
  const matchers = [{ label: "__name__", type: "=", value: alertSeries.notified }] as const;
  const found = await readParts(store, { matchers, afterMs, untilMs, lastOnly: true });
  return found.map((parts) => ({
    alert: notifiedAlert({ ...parts, activeAtMs: openSinceMs?.(parts.labels) }),
    writtenAtMs: parts.writtenAtMs,
  }));
}

/** Builds a firing alert whose state series are missing. If its start is unknown, the time of its notification stands for it. */
function notifiedAlert({ labels, notifiedAtMs = 0, activeAtMs = notifiedAtMs }: Parts): Alert {
  return {
    ...unknown,
    labels,
    state: "firing",
    activeAtMs,
    firedAtMs: notifiedAtMs,
    keepFiringSinceMs: undefined,
    resolvedAtMs: undefined,
    notifiedAtMs,
  };
}

async function readParts(store: Pick<RuleStore, "select">, request: SelectRequest): Promise<Parts[]> {
  const found = new Map<string, Parts>();
  for await (const batch of store.select(request)) {
    for (const { labels: stored, timestampsMs, values } of batch) {
      const last = values.length - 1;
      // The values of these series are never NaN, so NaN is the stale marker with which the rule ended one.
      const hasEnded = Number.isNaN(values[last]);
      const name = stored.get("__name__");
      if (last < 0 || (hasEnded && name !== alertSeries.active)) continue;
      const labels = stored.with("__name__", "").with("alertstate", "");
      const parts = found.get(labels.key) ?? { labels, writtenAtMs: 0 };
      found.set(labels.key, parts);
      parts.writtenAtMs = Math.max(parts.writtenAtMs, timestampsMs[last]!);
      if (hasEnded) parts.endedAtMs = timestampsMs[last]!;
      else if (name === alertSeries.active) parts.activeAtMs = Math.round(values[last]! * 1_000);
      else if (name === alertSeries.fired) parts.firedAtMs = Math.round(values[last]! * 1_000);
      else if (name === alertSeries.kept) parts.keptSinceMs = Math.round(values[last]! * 1_000);
      else if (name === alertSeries.notified) parts.notifiedAtMs = Math.round(values[last]! * 1_000);
      // If one process wrote "pending" and another wrote "firing", firing wins.
      else if (parts.state !== "firing")
        parts.state = stored.get("alertstate") === "firing" ? "firing" : "pending";
    }
  }
  return [...found.values()];
}
