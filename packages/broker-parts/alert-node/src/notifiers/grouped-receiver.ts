import {
  type Alert,
  type GroupingOptions,
  type Notification,
  NotificationGroups,
  notificationText,
} from "@mon/alerts";
import { type RateLimit, RefusalError, type SendMessage } from "@mon/alerts/internal/receivers";
import { type Clock, monotonicNow } from "@mon/base";
import type { AlertsConfig } from "@mon/config";
import { RateLimiter } from "./rate-limiter.ts";
import { type AlertSnapshot, type Delivery, type Receiver, reasonOf } from "./receiver.ts";

/** A kind of receiver that gets grouped messages. */
export interface GroupedKind {
  readonly name: string;
  readonly rateLimits?: readonly RateLimit[];
  sendOf(config: AlertsConfig): SendMessage;
}

/** The dependencies of a {@link GroupedReceiver}. */
export interface GroupedReceiverDeps {
  readonly clock: Clock;
  /** The number of brokers that share a receiver's rate limits. */
  readonly senders: () => number;
}

/** A message that some of its recipients have rejected temporarily. */
interface Deferred {
  readonly notification: Notification;
  readonly send: SendMessage;
  readonly dueAtMs: number;
  readonly retries: number;
}

/** The delays before each retry of a {@link Deferred} message. They outlast the greylisting of mail servers. */
const deferredWaitsMs = [60_000, 300_000, 900_000, 1_800_000];
/** A test notification waits at most this long for a rate limit. If it would have to wait longer, it fails. */
const testWaitMsMax = 3_000;

/** A receiver that gets alerts in grouped notifications: a chat, a webhook, e-mail, or the log. */
export class GroupedReceiver implements Receiver {
  readonly #kind: GroupedKind;
  readonly #clock: Clock;
  readonly #groups: NotificationGroups;
  readonly #limiter: RateLimiter;
  /** Deferred messages by group key. A newer message for the group replaces the deferred one. */
  readonly #deferred = new Map<string, Deferred>();
  /** The keys of the groups that the rate limit has held back, in the order in which they became due. */
  #queue: readonly string[] = [];
  #send: SendMessage;
  /**
   * New grouping options. They are applied at the next {@link notify}, because a message in flight refers to the current
   * groups.
   */
  #nextGrouping: GroupingOptions | undefined;

  constructor(kind: GroupedKind, config: AlertsConfig, { clock, senders }: GroupedReceiverDeps) {
    this.#kind = kind;
    this.#clock = clock;
    this.#send = kind.sendOf(config);
    this.#groups = new NotificationGroups(config);
    this.#limiter = new RateLimiter(kind.rateLimits ?? [], { now: () => monotonicNow(clock), senders });
  }

  get waiting(): number {
    return this.#queue.length;
  }

  configure(config: AlertsConfig): void {
    this.#send = this.#kind.sendOf(config);
    this.#nextGrouping = config;
    // Clear any pause, because the URL may now point to another bot.
    this.#limiter.pause(0);
  }

  hasTold(alert: Alert): boolean {
    return !isForPeople(alert) || this.#groups.hasTold(alert);
  }

  async notify(snapshot: AlertSnapshot): Promise<readonly Delivery[]> {
    const { alerts, isSilenced, isUnready, nowMs, signal } = snapshot;
    const isHeld = (labels: Alert["labels"]): boolean => isUnready(labels) || isSilenced(labels);
    if (this.#nextGrouping !== undefined) this.#groups.configure(this.#nextGrouping);
    this.#nextGrouping = undefined;
    const due = this.#inQueueOrder(this.#groups.plan(alerts.filter(isForPeople), isHeld, nowMs));
    const deliveries: Delivery[] = [];
    for (const notification of due) {
      // Unsent notifications stay due, and are planned again with the alerts that are current then.
      if (this.#limiter.waitMs > 0) break;
      const { delivery, retry } = await this.#attempt(this.#send, notification, signal);
      if (delivery.delivered) this.#groups.taken(notification, nowMs);
      else this.#groups.refused(notification, nowMs);
      this.#defer(notification, retry, 0);
      deliveries.push(delivery);
    }
    this.#queue = due.slice(deliveries.length).map(({ groupLabels }) => groupLabels.key);
    return [...deliveries, ...(await this.#retryDeferred(snapshot))];
  }

  async sendTest(alert: Alert, signal: AbortSignal): Promise<Delivery> {
    const { waitMs } = this.#limiter;
    if (waitMs > 0 && waitMs <= testWaitMsMax)
      await new Promise<void>((resolve) => this.#clock.setTimeout(resolve, waitMs));
    const notification: Notification = { groupLabels: alert.labels, status: "firing", alerts: [alert] };
    if (waitMs <= testWaitMsMax) return (await this.#attempt(this.#send, notification, signal)).delivery;
    const answer = `not sent because of the rate limit: try again in ${Math.ceil(waitMs / 1_000)} s`;
    return { ...this.#deliveryOf(notification), answer };
  }

  /** Puts the groups that have waited first, so that groups that change often cannot starve them. */
  #inQueueOrder(due: readonly Notification[]): Notification[] {
    const places = new Map(this.#queue.map((key, place) => [key, place]));
    const placeOf = ({ groupLabels }: Notification): number => places.get(groupLabels.key) ?? places.size;
    return due.toSorted((a, b) => placeOf(a) - placeOf(b));
  }

  async #retryDeferred({ nowMs, signal }: AlertSnapshot): Promise<Delivery[]> {
    const deliveries: Delivery[] = [];
    for (const { notification, send, dueAtMs, retries } of [...this.#deferred.values()]) {
      if (nowMs < dueAtMs) continue;
      const { delivery, retry } = await this.#attempt(send, notification, signal);
      this.#defer(notification, delivery.delivered ? retry : send, retries + 1);
      deliveries.push(delivery);
    }
    return deliveries;
  }

  #defer(notification: Notification, send: SendMessage | undefined, retries: number): void {
    const { key } = notification.groupLabels;
    const waitMs = deferredWaitsMs[retries];
    if (send === undefined || waitMs === undefined) this.#deferred.delete(key);
    else this.#deferred.set(key, { notification, send, retries, dueAtMs: this.#clock.now() + waitMs });
  }

  async #attempt(
    send: SendMessage,
    notification: Notification,
    signal: AbortSignal,
  ): Promise<{ readonly delivery: Delivery; readonly retry: SendMessage | undefined }> {
    const failed = this.#deliveryOf(notification);
    try {
      const {
        answer,
        partial = false,
        retry,
      } = await this.#limiter.count(() =>
        send({ ...notification, receiver: "mon", groupKey: `{}:${notification.groupLabels}` }, signal),
      );
      return { delivery: { ...failed, delivered: true, partial, answer }, retry };
    } catch (error) {
      if (error instanceof RefusalError && error.pauseMs > 0) this.#limiter.pause(error.pauseMs);
      return { delivery: { ...failed, answer: reasonOf(error) }, retry: undefined };
    }
  }

  /** Describes an attempt that has no response yet. */
  #deliveryOf(notification: Notification): Delivery {
    return {
      atMs: this.#clock.now(),
      receiver: this.#kind.name,
      summary: notificationText(notification).title,
      delivered: false,
      partial: false,
      answer: "",
      alerts: notification.alerts.map(({ labels, state }) => ({ labels, state })),
      groupKey: notification.groupLabels.key,
      test: false,
    };
  }
}

/**
 * Some alerts are meant only for an Alertmanager: those with severity `none`, such as the always-firing watchdog, and those that
 * summarize the alerts of another rule, whose grouped message has their count already.
 */
function isForPeople({ labels, annotations }: Alert): boolean {
  return labels.get("severity") !== "none" && !annotations.has("summarizes");
}
