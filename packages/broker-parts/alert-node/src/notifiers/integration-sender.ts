import type { Alert } from "@mon/alerts";
import type { Dispatch, Dispatcher } from "@mon/alerts/internal";
import {
  type GroupNotification,
  type Integration,
  notificationText,
  RefusalError,
  type SendMessage,
} from "@mon/alerts/internal";
import { type Clock, monotonicNow } from "@mon/base/internal";
import { RateLimiter } from "./rate-limiter.ts";
import { type AlertSnapshot, type Delivery, deliveredAlert, type Receiver, reasonOf } from "./receiver.ts";
import { outcomeOf, RefusedAlerts, type SendOutcome } from "./refused-alerts.ts";

/** The dependencies of an {@link IntegrationSender}. */
export interface IntegrationSenderDeps {
  readonly clock: Clock;
  /** The number of brokers that share a receiver's rate limits. */
  readonly senders: () => number;
  readonly dispatcher: Pick<Dispatcher, "due">;
}

type Message = Pick<Dispatch, "id" | "notification">;

/** A message that some of its recipients have rejected temporarily, or the alerts that were refused from a message. */
interface Deferred extends Message {
  readonly send: SendMessage;
  readonly dueAtMs: number;
  readonly retries: number;
}

interface Attempt {
  readonly delivery: Delivery;
  readonly outcome: SendOutcome;
  /** Sends to the recipients that were rejected temporarily. */
  readonly retry?: SendMessage | undefined;
  readonly isRetryable?: boolean;
}

/** The delays before each retry of a {@link Deferred} message. They outlast the greylisting of mail servers. */
const deferredWaitsMs = [60_000, 300_000, 900_000, 1_800_000];
/** A test notification, or a part of a message, waits at most this long for a rate limit. If it would have to wait longer, it fails. */
const waitMsMax = 3_000;
/** Messages that have waited this long behind others are planned again, because another broker may have sent them meanwhile. */
const plannedMsMax = 5_000;
/** A request that takes longer than this continues in the background, so that it does not delay the other groups for minutes. */
const slowMs = 5_000;
/** The limit on requests in flight, including slow ones. */
const sendingMax = 16;

/** Sends the notifications of all routes to one integration, within its limits on rate and concurrency. */
export class IntegrationSender implements Receiver {
  readonly #receiver: string;
  readonly #deps: IntegrationSenderDeps;
  readonly #limiter: RateLimiter;
  /** Deferred messages by id. A newer message for the group replaces the deferred one. */
  readonly #deferred = new Map<string, Deferred>();
  readonly #refused = new RefusedAlerts();
  #integration: Integration;
  /** The ids of the messages that are due and not yet sent, in the order in which they became due. */
  #queue = new Set<string>();
  /** The ids of the messages in flight. */
  readonly #sending = new Set<string>();
  /** The attempts that have ended since {@link notify} last returned. */
  readonly #ended: Delivery[] = [];
  #waiting = 0;
  #isFailing = false;

  /** @param receiver - the name of the receiver that has the integration */
  constructor(receiver: string, integration: Integration, deps: IntegrationSenderDeps) {
    const { clock, senders } = deps;
    this.#receiver = receiver;
    this.#integration = integration;
    this.#deps = deps;
    this.#limiter = new RateLimiter(integration.rateLimits, { now: () => monotonicNow(clock), senders });
  }

  get waiting(): number {
    return this.#waiting;
  }

  /** The ids of the messages that other brokers should leave to this one. There are none while its attempts fail. */
  get queued(): readonly string[] {
    return this.#isFailing ? [] : [...this.#sending, ...this.#queue];
  }

  /** Replaces the integration with one of the same name. */
  configure(integration: Integration): void {
    this.#integration = integration;
    // Clear any pause, because the URL may now point to another bot.
    this.#limiter.pause(0);
  }

  async notify(snapshot: AlertSnapshot): Promise<readonly Delivery[]> {
    const { clock, dispatcher } = this.#deps;
    const { signal } = snapshot;
    const due = this.#inQueueOrder(
      dispatcher.due(this.#integration.name, { ...snapshot, sending: this.#sending }),
    );
    const plannedAtMs = monotonicNow(clock);
    this.#queue = new Set(due.map(({ id }) => id));
    const remaining = due.values();
    const sendRemaining = async (): Promise<void> => {
      for (const dispatch of remaining) {
        // Unsent notifications stay due, and are planned again with the alerts that are current then.
        if (this.#limiter.waitMs > 0 || monotonicNow(clock) - plannedAtMs > plannedMsMax) return;
        if (this.#sending.size >= sendingMax) return;
        await this.#unlessSlow(this.#send(dispatch, signal));
      }
    };
    await Promise.all(Array.from({ length: this.#integration.concurrency ?? 1 }, sendRemaining));
    this.#waiting = this.#limiter.waitMs > 0 ? this.#queue.size : 0;
    await this.#retryDeferred(snapshot);
    return this.#ended.splice(0);
  }

  async sendTest(alert: Alert, signal: AbortSignal): Promise<Delivery> {
    const notification: GroupNotification = {
      receiver: this.#receiver,
      groupKey: `{}:${alert.labels}`,
      groupLabels: alert.labels,
      status: "firing",
      reason: "first notification",
      alerts: [alert],
    };
    const message = { id: "test", notification };
    if (await this.#hasTurn()) return (await this.#attempt(this.#integration.send, message, signal)).delivery;
    const answer = `not sent because of the rate limit: try again in ${Math.ceil(this.#limiter.waitMs / 1_000)} s`;
    return { ...this.#deliveryOf(message), answer };
  }

  /** Waits for a request, but for at most {@link slowMs}. */
  async #unlessSlow(request: Promise<void>): Promise<void> {
    const slow = Promise.withResolvers<void>();
    const timer = this.#deps.clock.setTimeout(slow.resolve, slowMs);
    await Promise.race([request, slow.promise]);
    timer.cancel();
  }

  async #send(dispatch: Dispatch, signal: AbortSignal): Promise<void> {
    const { id, notification } = dispatch;
    const { alerts } = notification;
    this.#queue.delete(id);
    this.#sending.add(id);
    const {
      delivery,
      outcome,
      retry,
      isRetryable = true,
    } = await this.#attempt(this.#integration.send, dispatch, signal);
    this.#isFailing = !delivery.delivered;
    this.#ended.push(delivery);
    this.#defer(dispatch, retry, 0);
    if (outcome === "accepted") {
      this.#refused.accepted(alerts);
      dispatch.delivered();
    } else if (outcome === "failed" || !(await this.#sendInParts(dispatch, signal)))
      dispatch.failed(isRetryable);
    this.#sending.delete(id);
  }

  /**
   * Sends a refused message without the alerts that cause the refusal. These are deferred, and are otherwise sent only with the
   * group's next message, so that they cause no duplicates of the others.
   *
   * @returns whether any part was accepted
   */
  async #sendInParts(dispatch: Dispatch, signal: AbortSignal): Promise<boolean> {
    const { clock } = this.#deps;
    const { send } = this.#integration;
    // Each part has the status of the whole group, because a resolved one would close the group's incident.
    const messageOf = (alerts: readonly Alert[]): Message => ({
      id: dispatch.id,
      notification: { ...dispatch.notification, alerts },
    });
    const attempts: Attempt[] = [];
    const sendPart = async (alerts: readonly Alert[]): Promise<SendOutcome> => {
      if (!(await this.#hasTurn())) return "failed";
      attempts.push(await this.#attempt(send, messageOf(alerts), signal));
      return attempts.at(-1)!.outcome;
    };
    const { accepted, refused } = await this.#refused.separate(
      dispatch.notification.alerts,
      sendPart,
      clock.now(),
    );
    const deliveries = attempts.map(({ delivery }) => delivery);
    // The failures come last, so that the status shows them.
    this.#ended.push(...deliveries.sort((a, b) => Number(b.delivered) - Number(a.delivered)));
    if (accepted.length === 0) return false;
    this.#isFailing = false;
    dispatch.delivered([...accepted, ...refused]);
    if (refused.length > 0) this.#defer(messageOf(refused), send, 0);
    return true;
  }

  /** Waits for the rate limit, unless that takes long. @returns whether a message may be sent */
  async #hasTurn(): Promise<boolean> {
    const { waitMs } = this.#limiter;
    if (waitMs > 0 && waitMs <= waitMsMax)
      await new Promise<void>((resolve) => this.#deps.clock.setTimeout(resolve, waitMs));
    return waitMs <= waitMsMax;
  }

  /** Puts the groups that have waited first, so that groups that change often cannot starve them. */
  #inQueueOrder(due: readonly Dispatch[]): Dispatch[] {
    const places = new Map([...this.#queue].map((id, place) => [id, place]));
    const placeOf = ({ id }: Dispatch): number => places.get(id) ?? places.size;
    return due.toSorted((a, b) => placeOf(a) - placeOf(b));
  }

  async #retryDeferred({ nowMs, signal }: AlertSnapshot): Promise<void> {
    for (const id of [...this.#deferred.keys()]) {
      const deferred = this.#deferred.get(id);
      const isBusy = this.#sending.has(id) || this.#sending.size >= sendingMax;
      if (deferred !== undefined && deferred.dueAtMs <= nowMs && !isBusy)
        await this.#unlessSlow(this.#retry(deferred, signal));
    }
  }

  async #retry(deferred: Deferred, signal: AbortSignal): Promise<void> {
    const { id, send, retries } = deferred;
    this.#sending.add(id);
    const { delivery, retry } = await this.#attempt(send, deferred, signal);
    this.#sending.delete(id);
    this.#defer(deferred, delivery.delivered ? retry : send, retries + 1);
    this.#ended.push(delivery);
  }

  #defer({ id, notification }: Message, send: SendMessage | undefined, retries: number): void {
    const waitMs = deferredWaitsMs[retries];
    if (send === undefined || waitMs === undefined) this.#deferred.delete(id);
    else
      this.#deferred.set(id, { id, notification, send, retries, dueAtMs: this.#deps.clock.now() + waitMs });
  }

  async #attempt(send: SendMessage, message: Message, signal: AbortSignal): Promise<Attempt> {
    const failed = this.#deliveryOf(message);
    try {
      const {
        answer,
        partial = false,
        retry,
      } = await this.#limiter.count(() => send(message.notification, signal));
      return { delivery: { ...failed, delivered: true, partial, answer }, outcome: "accepted", retry };
    } catch (error) {
      const { pauseMs = 0, isRetryable = true } = error instanceof RefusalError ? error : {};
      if (pauseMs > 0) this.#limiter.pause(pauseMs);
      return { delivery: { ...failed, answer: reasonOf(error) }, outcome: outcomeOf(error), isRetryable };
    }
  }

  /** Describes an attempt that has no response yet. */
  #deliveryOf({ id, notification }: Message): Delivery {
    return {
      atMs: this.#deps.clock.now(),
      receiver: this.#integration.name,
      summary: notificationText(notification).title,
      delivered: false,
      partial: false,
      answer: "",
      alerts: notification.alerts.map(deliveredAlert),
      groupKey: id,
      test: false,
    };
  }
}
