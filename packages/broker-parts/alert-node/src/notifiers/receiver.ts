import type { Alert } from "@mon/alerts";
import type { DispatchConditions, OutgoingAlert } from "@mon/alerts/internal";

/** One attempt to send a message, and the receiver's response. */
export interface Delivery {
  readonly atMs: number;
  readonly receiver: string;
  /** A one-line summary of the message. */
  readonly summary: string;
  readonly delivered: boolean;
  /** Whether it was delivered to only some of its recipients. */
  readonly partial: boolean;
  /** The response or the error, without secrets. */
  readonly answer: string;
  /** The alerts of the message. */
  readonly alerts: readonly Pick<Alert, "labels" | "state">[];
  /** Identifies the group of alerts, so that a retry can be matched with the attempt that failed. */
  readonly groupKey: string;
  /** Whether an operator requested it as a test. */
  readonly test: boolean;
}

/** The state of all alerts at one point in time. */
export interface AlertSnapshot extends DispatchConditions {
  /** The alerts that this broker evaluates or forwards, including pending and recently resolved ones. */
  readonly alerts: readonly OutgoingAlert[];
  readonly signal: AbortSignal;
}

/** A destination for notifications. */
export interface Receiver {
  /** Sends the notifications that are due. Failed ones are retried in a later call. It never rejects. */
  notify(snapshot: AlertSnapshot): Promise<readonly Delivery[]>;
  /** Sends one firing alert now, without grouping, silences or retries. Never rejects. */
  sendTest(alert: Alert, signal: AbortSignal): Promise<Delivery>;
  /** The number of messages that are due and wait for a rate limit. */
  readonly waiting: number;
}

/** Returns what a {@link Delivery} keeps of an alert. */
export function deliveredAlert({ labels, ruleLabels = labels, state }: Alert): Delivery["alerts"][number] {
  return { labels: ruleLabels, state };
}

/** Describes an error and its cause. */
export function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.cause instanceof Error ? `${messageOf(error)}: ${messageOf(error.cause)}` : messageOf(error);
}

/** A host with several addresses fails with an AggregateError, which has no message of its own. */
function messageOf(error: Error): string {
  return error instanceof AggregateError ? error.errors.map(reasonOf).join(", ") : error.message;
}
