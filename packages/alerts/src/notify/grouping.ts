import { Labels } from "@mon/promql";
import type { Alert } from "../evaluate/alert.ts";

/** The alerts of one group that are sent in a single message. */
export interface Notification {
  /** The values of the `groupBy` labels, which identify the group. */
  readonly groupLabels: Labels;
  /** `resolved` when no alert of the group is firing. */
  readonly status: "firing" | "resolved";
  /** The firing alerts, and those that have resolved since the last notification. */
  readonly alerts: readonly Alert[];
}

/** Controls how alerts are grouped and when notifications are sent. Names and defaults follow Alertmanager. */
export interface GroupingOptions {
  /** Alerts with equal values for these labels form a group. `...` stands for all labels. */
  readonly groupBy: readonly string[];
  /** How long a new group waits for further alerts. */
  readonly groupWaitMs: number;
  /** Minimum time between two notifications for a group. */
  readonly groupIntervalMs: number;
  /** How often the notification for an unchanged group is repeated. */
  readonly repeatIntervalMs: number;
  /**
   * Whether a group is flushed exactly as in Alertmanager: only at multiples of `groupIntervalMs`, and with all alerts that have
   * resolved since the last flush, except muted ones. Default: false, so that a change is sent as soon as the interval has passed.
   */
  readonly isPeriodic?: boolean;
}

export const groupingDefaults: GroupingOptions = Object.freeze({
  groupBy: ["alertname"],
  groupWaitMs: 30_000,
  groupIntervalMs: 300_000,
  repeatIntervalMs: 14_400_000,
});

/** The entry of `groupBy` that gives each alert its own group. */
export const allLabels = "...";

/** Returns the labels that identify an alert's group. */
export function groupLabelsOf(labels: Labels, groupBy: ReadonlySet<string>): Labels {
  return groupBy.has(allLabels) ? labels : labels.only(groupBy);
}

/** Returns the labels that have the same value in all the label sets. */
export function commonLabels(all: readonly Labels[]): Labels {
  const [first = Labels.empty, ...others] = all;
  return Labels.from(
    [...first].filter(([name, value]) => others.every((labels) => labels.get(name) === value)),
  );
}
