import type { Alert, createSilencer } from "@mon/alerts";
import type { AlertsConfig } from "@mon/config";

/** What a receiver said of a message. */
export interface Delivery {
  readonly atMs: number;
  readonly receiver: string;
  /** What it was about, in one line. */
  readonly summary: string;
  readonly delivered: boolean;
  /** The answer or the error. */
  readonly answer: string;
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
  /** Whether it has accepted that an alert fires or, of a resolved one, that it has ended. */
  hasTold(alert: Alert): boolean;
  /** Takes other settings, and keeps what it was told. */
  configure(config: AlertsConfig): void;
}

/** An answer that is not the expected one. */
export async function assertOk(response: Response): Promise<string> {
  const text = (await response.text()).slice(0, 500).trim();
  if (!response.ok) throw new Error(`HTTP ${response.status}${text === "" ? "" : `: ${text}`}`);
  return `HTTP ${response.status}`;
}

/** Why a call failed: `fetch` says it in the cause. */
export function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.cause instanceof Error ? `${error.message}: ${error.cause.message}` : error.message;
}
