import type { Notification } from "@mon/alerts";

/** Sends one message. @throws when no recipient accepted it */
export type SendMessage = (notification: Notification, signal: AbortSignal) => Promise<SendResult>;

/** The result of a message that at least one recipient got. */
export interface SendResult {
  /** The receiver's response, for display. */
  readonly answer: string;
  /** Whether some recipients were rejected. */
  readonly partial?: boolean;
  /** Sends to the recipients that were rejected temporarily; undefined when there are none. */
  readonly retry?: SendMessage | undefined;
}

/** A receiver has refused a message. */
export class RefusalError extends Error {
  override readonly name = "RefusalError";
  /** How long to stop sending to the receiver. It is 0 unless the receiver reported a rate limit. */
  readonly pauseMs: number;

  constructor(message: string, pauseMs = 0) {
    super(message);
    this.pauseMs = pauseMs;
  }
}
