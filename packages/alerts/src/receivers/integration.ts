import type { Notification } from "../notify/grouping.ts";
import type { ParsedTemplate } from "../template/syntax.ts";

/** The notification of one group of alerts, as a route hands it to its receiver. */
export interface GroupNotification extends Notification {
  /** The name of the receiver. */
  readonly receiver: string;
  /** Alertmanager's key of the group. It must be the same on every broker, because incidents are identified by it. */
  readonly groupKey: string;
  readonly reason?: NotificationReason;
  /** The `labels` of the route. */
  readonly routeLabels?: ReadonlyMap<string, ParsedTemplate> | undefined;
  /** The `group_interval` of the route, which is also the time that the receiver has to respond. */
  readonly groupIntervalMs?: number;
}

/** Why a group is sent, in the words of Alertmanager. */
export type NotificationReason =
  | "first notification"
  | "new alerts added"
  | "some alerts resolved"
  | "all alerts resolved"
  | "repeat interval elapsed";

/** One destination of a receiver, such as a Slack channel or a PagerDuty service. */
export interface Integration {
  /** Identifies the integration within its receiver, such as `slack[0]`. It contains no secret. */
  readonly name: string;
  /** Whether it gets resolved alerts. Otherwise the caller removes them from each notification. */
  readonly sendResolved: boolean;
  readonly rateLimits: readonly RateLimit[];
  /** How many messages may be in flight at once. Default: 1. */
  readonly concurrency?: number | undefined;
  readonly send: SendMessage;
}

/** An integration accepts at most `count` messages within any `windowMs`. */
export interface RateLimit {
  readonly count: number;
  readonly windowMs: number;
}

/** Makes one attempt to send a message. @throws when no recipient accepted it; the error contains no secret */
export type SendMessage = (notification: GroupNotification, signal: AbortSignal) => Promise<SendResult>;

/** The result of a message that at least one recipient got. */
export interface SendResult {
  /** The receiver's response, for display. */
  readonly answer: string;
  /** Whether some recipients were rejected. */
  readonly partial?: boolean;
  /** Sends to the recipients that were rejected temporarily; undefined when there are none. */
  readonly retry?: SendMessage | undefined;
}

interface Refusal {
  readonly pauseMs?: number | undefined;
  readonly isRetryable?: boolean;
  readonly isAboutContent?: boolean | undefined;
}

/** A receiver has refused a message, or the message cannot be built. Errors of other classes are always retryable. */
export class RefusalError extends Error {
  override readonly name = "RefusalError";
  readonly code = "NOTIFICATION_REFUSED";
  /** How long to stop sending to the integration. It is 0 unless the receiver reported a rate limit. */
  readonly pauseMs: number;
  /** False if the same message would fail again, so that the next attempt should wait for the group's interval. */
  readonly isRetryable: boolean;
  /** Whether the cause may be the content of some alerts, so that a message without them could be accepted. */
  readonly isAboutContent?: boolean;

  constructor(message: string, { pauseMs = 0, isRetryable = true, isAboutContent = false }: Refusal = {}) {
    super(message);
    this.pauseMs = pauseMs;
    this.isRetryable = isRetryable;
    this.isAboutContent = isAboutContent;
  }

  /** Recognizes errors of another copy of this package by their code: npm installs two copies where versions differ. */
  static override [Symbol.hasInstance](error: unknown): boolean {
    return this === RefusalError
      ? error instanceof Error && "code" in error && error.code === "NOTIFICATION_REFUSED"
      : super[Symbol.hasInstance](error);
  }
}
