import type { Alert, createSilencer } from "@mon/alerts";
import type { AlertsConfig } from "@mon/config";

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
export interface AlertSnapshot {
  /** All alerts that this broker is responsible for, including pending and recently resolved ones. */
  readonly alerts: readonly Alert[];
  readonly isSilenced: ReturnType<typeof createSilencer>;
  /** Returns whether an alert must be held back until the current evaluation has finished. */
  readonly isUnready: (labels: Alert["labels"]) => boolean;
  readonly nowMs: number;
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
  /** Returns whether the receiver has accepted a notification of the alert's current state, firing or resolved. */
  hasTold(alert: Alert): boolean;
  /** Applies new settings, and keeps the record of what has been sent. */
  configure(config: AlertsConfig): void;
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
