import type { Labels } from "@mon/promql";
import type { Alert } from "../evaluate/alert.ts";
import { Channel, keyOf } from "./channel.ts";
import type { GroupingOptions, Notification } from "./grouping.ts";
import { NotificationLog } from "./notification-log.ts";

/**
 * Groups alerts into notifications for one receiver, so that one network outage causes one message instead of thousands. Delivery is
 * at least once: a failed notification stays due, and a receiver that processes one without acknowledging it gets it again.
 */
export class NotificationGroups {
  readonly #log = new NotificationLog();
  readonly #channel: Channel;

  constructor(options: GroupingOptions) {
    this.#channel = new Channel("", { ...options, sendResolved: true }, this.#log);
  }

  /**
   * Applies new options and regroups the alerts. Alerts that were notified stay so in their new group, and failed
   * notifications are retried without backoff.
   */
  configure(options: GroupingOptions): void {
    this.#channel.configure({ ...options, sendResolved: true });
  }

  /**
   * Updates the groups from the current alerts, and returns the notifications that are due.
   *
   * @param alerts - all alerts, including recently resolved ones
   * @param isSilenced - returns whether a silence matches an alert
   */
  plan(alerts: readonly Alert[], isSilenced: (labels: Labels) => boolean, nowMs: number): Notification[] {
    const keys = new Set(alerts.map(keyOf));
    this.#log.prune((key) => keys.has(key), nowMs);
    this.#channel.update(alerts, nowMs);
    return this.#channel.due({ isMuted: ({ labels }) => isSilenced(labels) }, nowMs);
  }

  /** Records that the receiver accepted a notification from {@link plan}. */
  taken(notification: Notification, nowMs: number): void {
    this.#channel.delivered(notification, nowMs);
  }

  /** Returns whether a firing alert has been notified, or whether a resolved alert needs no further notification. */
  hasTold(alert: Alert): boolean {
    return this.#channel.hasNotified(alert);
  }

  /** Records that a notification from {@link plan} failed. It becomes due again after an exponential backoff. */
  refused(notification: Notification, nowMs: number): void {
    this.#channel.failed(notification, nowMs, true);
  }
}
