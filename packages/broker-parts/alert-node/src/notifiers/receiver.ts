import type { Alert, createSilencer } from "@mon/alerts";
import type { AlertsConfig } from "@mon/config";

/** One attempt to send a message, and the receiver's response. */
export interface Delivery {
  readonly atMs: number;
  readonly receiver: string;
  /** What it was about, in one line. */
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

/** The alerts at one instant. */
export interface AlertSnapshot {
  /** All alerts that this broker speaks for: also pending ones, and those that ended of late. */
  readonly alerts: readonly Alert[];
  readonly isSilenced: ReturnType<typeof createSilencer>;
  /** Whether an alert waits for the end of an evaluation, and is not sent yet. */
  readonly isUnready: (labels: Alert["labels"]) => boolean;
  readonly nowMs: number;
  readonly signal: AbortSignal;
}

/** Gets notifications. */
export interface Receiver {
  /** Sends what is due, and tries again at a later call what was not taken. Never rejects. */
  notify(snapshot: AlertSnapshot): Promise<readonly Delivery[]>;
  /** Sends one firing alert now, without grouping, silences or retries. Never rejects. */
  sendTest(alert: Alert, signal: AbortSignal): Promise<Delivery>;
  /** The number of messages that are due and wait for a rate limit. */
  readonly waiting: number;
  /** Whether it has accepted that an alert fires or, of a resolved one, that it has ended. */
  hasTold(alert: Alert): boolean;
  /** Takes other settings, and keeps what it was told. */
  configure(config: AlertsConfig): void;
}

/** Why a call failed: `fetch` says it in the cause. */
export function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const { message, cause } = error;
  if (!(cause instanceof Error)) return message;
  // A host with several addresses fails with an AggregateError, which has no message of its own.
  return `${message}: ${cause instanceof AggregateError ? cause.errors.map(reasonOf).join(", ") : cause.message}`;
}
