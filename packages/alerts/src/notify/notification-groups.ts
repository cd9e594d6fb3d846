import { backoffMs } from "@mon/base";
import { Labels } from "@mon/promql";
import type { Alert } from "../evaluate/alert.ts";

/** Alerts that people are told of in one message. */
export interface Notification {
  /** The labels that the alerts of the group have in common, by which they are grouped. */
  readonly groupLabels: Labels;
  /** `resolved` when none fires any more. */
  readonly status: "firing" | "resolved";
  /** Those that fire, then those that have ended since the last message. */
  readonly alerts: readonly Alert[];
}

/** When messages go out; the names and the defaults of Alertmanager. */
export interface GroupingOptions {
  /** Labels whose values an alert shares with others of its group. */
  readonly groupBy: readonly string[];
  /** How long a new group waits for further alerts. */
  readonly groupWaitMs: number;
  /** How long further changes of a group wait after a message. */
  readonly groupIntervalMs: number;
  /** How often a group is told of again that has not changed. */
  readonly repeatIntervalMs: number;
}

export const groupingDefaults: GroupingOptions = Object.freeze({
  groupBy: ["alertname"],
  groupWaitMs: 30_000,
  groupIntervalMs: 300_000,
  repeatIntervalMs: 14_400_000,
});

/** The wait before the first and before any further try of a message that was not taken. */
const retryMsMin = 5_000;
const retryMsMax = 300_000;

interface Group {
  readonly labels: Labels;
  /** By the key of their labels. */
  readonly alerts: Map<string, Alert>;
  /** Alerts whose firing the last message has told. */
  readonly told: Set<string>;
  /** Alerts of whose end people have to hear: they were told that these fire, here or by another broker. */
  readonly known: Set<string>;
  toldAtMs: number | undefined;
  /** When its first alert came. */
  begunAtMs: number;
  /** When the last message was taken here; {@link toldAtMs} may be another broker's. */
  takenAtMs: number | undefined;
  /** When a message that was not taken is tried again. */
  retryAtMs: number | undefined;
  /** Consecutive messages that the receiver refused. */
  refusals: number;
}

/**
 * Groups alerts into messages, for those who have no Alertmanager: one failure of a network is one message, and not thousands. What was
 * not taken stays due, so that no alert is missed; a receiver that takes a message without saying so gets it twice.
 */
export class NotificationGroups {
  #options: GroupingOptions;
  #names: ReadonlySet<string>;
  #groups = new Map<string, Group>();
  /** The states of the alerts that the last plan had, but pending ones, by the key of their labels. */
  #seen = new Map<string, Alert["state"]>();

  constructor(options: GroupingOptions) {
    this.#options = options;
    this.#names = new Set(options.groupBy);
  }

  /**
   * Goes on with other options. What was told stays told, in whichever group an alert is now; a message that was not taken is due at once.
   * Call it when no message of {@link plan} is under way.
   */
  configure(options: GroupingOptions): void {
    const before = this.#groups;
    this.#options = options;
    this.#names = new Set(options.groupBy);
    this.#groups = new Map();
    for (const old of before.values()) {
      for (const [key, alert] of old.alerts) {
        const group = this.#groupOf(alert, old.begunAtMs);
        group.alerts.set(key, alert);
        if (old.told.has(key)) group.told.add(key);
        if (old.known.has(key)) group.known.add(key);
        group.begunAtMs = Math.min(group.begunAtMs, old.begunAtMs);
        group.toldAtMs = earlierOf(group.toldAtMs, old.toldAtMs);
        group.takenAtMs = earlierOf(group.takenAtMs, old.takenAtMs);
      }
    }
  }

  /**
   * Takes the alerts that there are, and gives the messages that are due.
   *
   * @param alerts - all, also those that have ended of late
   * @param isSilenced - whether an alert is kept back
   */
  plan(alerts: readonly Alert[], isSilenced: (labels: Labels) => boolean, nowMs: number): Notification[] {
    this.#take(alerts, nowMs);
    const notifications: Notification[] = [];
    for (const [key, group] of this.#groups) {
      const notification = this.#notificationOf(group, isSilenced, nowMs);
      if (notification !== undefined) notifications.push(notification);
      else if (group.alerts.size === 0) this.#groups.delete(key);
    }
    return notifications;
  }

  /** Notes that a message of {@link plan} was taken. */
  taken({ groupLabels, alerts }: Notification, nowMs: number): void {
    const group = this.#groups.get(groupLabels.key);
    if (group === undefined) return;
    for (const { labels, state } of alerts) {
      if (state === "firing") {
        group.told.add(labels.key);
        group.known.add(labels.key);
        continue;
      }
      group.told.delete(labels.key);
      group.known.delete(labels.key);
      if (group.alerts.get(labels.key)?.state === "resolved") group.alerts.delete(labels.key);
    }
    Object.assign(group, { toldAtMs: nowMs, takenAtMs: nowMs, retryAtMs: undefined, refusals: 0 });
  }

  /** Whether the last message that was taken said that an alert fires; of a resolved one, whether no message is owed. */
  hasTold({ labels, state }: Alert): boolean {
    const group = this.#groups.get(labels.only(this.#names).key);
    if (state !== "resolved") return group?.told.has(labels.key) ?? false;
    return this.#seen.get(labels.key) === "resolved" && group?.alerts.has(labels.key) !== true;
  }

  /** Notes that a message of {@link plan} was not taken: it is due again after a while, each time a longer one. */
  refused({ groupLabels }: Notification, nowMs: number): void {
    const group = this.#groups.get(groupLabels.key);
    if (group === undefined) return;
    group.retryAtMs = nowMs + backoffMs(group.refusals++, retryMsMin, retryMsMax);
  }

  #take(alerts: readonly Alert[], nowMs: number): void {
    const present = new Map<string, Alert["state"]>();
    for (const alert of alerts) {
      const { state, notifiedAtMs } = alert;
      if (state === "pending") continue;
      const { key } = alert.labels;
      present.set(key, state);
      if (state === "resolved") {
        // It may have ended as soon as this broker took it over.
        if (!this.#seen.has(key) && this.#mayBeKnown(alert, nowMs))
          this.#groupOf(alert, nowMs).known.add(key);
        const group = this.#groups.get(alert.labels.only(this.#names).key);
        if (group?.known.has(key)) group.alerts.set(key, alert);
        else group?.alerts.delete(key);
        continue;
      }
      const group = this.#groupOf(alert, nowMs);
      if (!group.alerts.has(key)) {
        if (this.#mayBeKnown(alert, nowMs)) group.known.add(key);
        if (notifiedAtMs !== undefined) {
          group.told.add(key);
          group.toldAtMs ??= notifiedAtMs;
        }
      }
      group.alerts.set(key, alert);
    }
    this.#seen = present;
    for (const { alerts: own, told, known } of this.#groups.values()) {
      for (const [key, { state }] of own) {
        // Its rule is gone, or evaluated by another broker: that broker knows of its end.
        if (state !== "firing" || present.has(key)) continue;
        own.delete(key);
        told.delete(key);
        known.delete(key);
      }
    }
  }

  /** Whether another broker may have told that an alert fires: it did, or the alert has fired for longer than a group waits. */
  #mayBeKnown({ firedAtMs, resolvedAtMs, notifiedAtMs }: Alert, nowMs: number): boolean {
    if (notifiedAtMs !== undefined) return true;
    return firedAtMs !== undefined && (resolvedAtMs ?? nowMs) - firedAtMs > this.#options.groupWaitMs;
  }

  #groupOf({ labels }: Alert, nowMs: number): Group {
    const groupLabels = labels.only(this.#names);
    let group = this.#groups.get(groupLabels.key);
    if (group === undefined) {
      group = {
        labels: groupLabels,
        alerts: new Map(),
        told: new Set(),
        known: new Set(),
        begunAtMs: nowMs,
        toldAtMs: undefined,
        takenAtMs: undefined,
        retryAtMs: undefined,
        refusals: 0,
      };
      this.#groups.set(groupLabels.key, group);
    }
    return group;
  }

  #dueAtMs({ begunAtMs, takenAtMs, retryAtMs }: Group): number {
    const { groupWaitMs, groupIntervalMs } = this.#options;
    return retryAtMs ?? (takenAtMs === undefined ? begunAtMs + groupWaitMs : takenAtMs + groupIntervalMs);
  }

  #notificationOf(
    group: Group,
    isSilenced: (labels: Labels) => boolean,
    nowMs: number,
  ): Notification | undefined {
    if (nowMs < this.#dueAtMs(group)) return undefined;
    const shown = [...group.alerts.values()].filter(({ labels }) => !isSilenced(labels));
    const firing = shown.filter(({ state }) => state === "firing");
    const resolved = shown.filter(({ state }) => state === "resolved");
    const isNew = firing.some(({ labels }) => !group.told.has(labels.key));
    const isRepeated =
      firing.length > 0 && nowMs - (group.toldAtMs ?? nowMs) >= this.#options.repeatIntervalMs;
    if (!isNew && !isRepeated && resolved.length === 0) return undefined;
    return {
      groupLabels: group.labels,
      status: firing.length > 0 ? "firing" : "resolved",
      alerts: [...firing, ...resolved],
    };
  }
}

function earlierOf(a: number | undefined, b: number | undefined): number | undefined {
  return a === undefined || b === undefined ? (a ?? b) : Math.min(a, b);
}

/** The names and values that all of some labels have. */
export function commonLabels(all: readonly Labels[]): Labels {
  const [first = Labels.empty, ...others] = all;
  return Labels.from(
    [...first].filter(([name, value]) => others.every((labels) => labels.get(name) === value)),
  );
}
