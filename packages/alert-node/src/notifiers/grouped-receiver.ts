import {
  type Alert,
  type GroupingOptions,
  type Notification,
  NotificationGroups,
  notificationText,
} from "@mon/alerts";
import type { AlertsConfig } from "@mon/config";
import { type AlertSnapshot, type Delivery, type Receiver, reasonOf } from "./receiver.ts";

/** Sends one message. @returns the answer, for people @throws when it was not accepted */
export type SendMessage = (notification: Notification, signal: AbortSignal) => Promise<string>;

/** Gets alerts in groups, as people read them: by webhook, by e-mail, or in the log. */
export class GroupedReceiver implements Receiver {
  readonly #name: string;
  readonly #sendOf: (config: AlertsConfig) => SendMessage;
  readonly #groups: NotificationGroups;
  #send: SendMessage;
  /** Waits for the next call of {@link notify}: a message that is under way belongs to the groups as they are. */
  #nextGrouping: GroupingOptions | undefined;

  constructor(name: string, config: AlertsConfig, sendOf: (config: AlertsConfig) => SendMessage) {
    this.#name = name;
    this.#sendOf = sendOf;
    this.#send = sendOf(config);
    this.#groups = new NotificationGroups(config);
  }

  configure(config: AlertsConfig): void {
    this.#send = this.#sendOf(config);
    this.#nextGrouping = config;
  }

  hasTold(alert: Alert): boolean {
    return !isForPeople(alert) || this.#groups.hasTold(alert);
  }

  async notify(snapshot: AlertSnapshot): Promise<readonly Delivery[]> {
    const { alerts, isSilenced, isUnready, nowMs, signal } = snapshot;
    const isHeld = (labels: Alert["labels"]): boolean => isUnready(labels) || isSilenced(labels);
    if (this.#nextGrouping !== undefined) this.#groups.configure(this.#nextGrouping);
    this.#nextGrouping = undefined;
    const deliveries: Delivery[] = [];
    for (const notification of this.#groups.plan(alerts.filter(isForPeople), isHeld, nowMs)) {
      const of = { atMs: nowMs, receiver: this.#name, summary: notificationText(notification).title };
      try {
        const answer = await this.#send(notification, signal);
        this.#groups.taken(notification, nowMs);
        deliveries.push({ ...of, delivered: true, answer });
      } catch (error) {
        this.#groups.refused(notification, nowMs);
        deliveries.push({ ...of, delivered: false, answer: reasonOf(error) });
      }
    }
    return deliveries;
  }
}

/** Alerts of the severity `none` are for programs, as that which always fires. */
function isForPeople({ labels }: Alert): boolean {
  return labels.get("severity") !== "none";
}
