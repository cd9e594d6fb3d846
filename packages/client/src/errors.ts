import { ConnectError } from "@connectrpc/connect";

/** The code of a {@link ClientError}. Switch on this, never on the text. */
export type ClientErrorCode =
  /** No HTTP/2 connection to the broker; retried with back-off. */
  | "CLIENT_CONNECT_FAILED"
  /** The broker did not speak HTTP/2 within `connectTimeoutMs`; retried with back-off. */
  | "CLIENT_CONNECT_TIMEOUT"
  /**
   * A ping had no answer within `pingTimeoutMs`, or within `silenceTimeoutMs` while another broker answered; the connection is
   * replaced.
   */
  | "CLIENT_PING_TIMEOUT"
  /** Batches were in flight and no outcome came within `ackTimeoutMs`; the stream is replaced. */
  | "CLIENT_ACK_TIMEOUT"
  /** The broker refused all reports for a while; others are tried. */
  | "CLIENT_REFUSED"
  /** The broker ended the stream or a call with an error; its gRPC status is in `cause`. */
  | "CLIENT_STREAM_FAILED"
  /** The broker violated the protocol; the stream is replaced. */
  | "CLIENT_PROTOCOL"
  /** The client is stopped or stopping. */
  | "CLIENT_STOPPED";

/** A failure between a client and its brokers. A caller's mistake is a `TypeError` or `RangeError` instead. */
export class ClientError extends Error {
  override readonly name = "ClientError";
  /** The kind of failure. */
  readonly code: ClientErrorCode;
  /** The broker's address, as given in the options. */
  readonly broker: string | undefined;

  constructor(code: ClientErrorCode, message: string, options: { broker?: string; cause?: unknown } = {}) {
    super(message, "cause" in options ? { cause: options.cause } : undefined);
    this.code = code;
    this.broker = options.broker;
  }

  /** Makes `instanceof` recognise errors from other copies of this package, which npm installs when versions differ. */
  static override [Symbol.hasInstance](error: unknown): boolean {
    return this === ClientError
      ? error instanceof Error && "code" in error && String(error.code).startsWith("CLIENT_")
      : super[Symbol.hasInstance](error);
  }

  /** Converts what a stream or call threw to a `ClientError`; returns it unchanged when it is one. */
  static from(reason: unknown, broker: string): ClientError {
    if (reason instanceof ClientError) return reason;
    // Connect wraps the reason of a closed connection; our own error inside is more precise.
    const cause = reason instanceof ConnectError ? reason.cause : undefined;
    if (cause instanceof ClientError) return cause;
    const text = reason instanceof Error ? reason.message : String(reason);
    return new ClientError("CLIENT_STREAM_FAILED", text, { broker, cause: reason });
  }
}

/** The error of a cancelled wait: `name` is "AbortError", `cause` the signal's reason. */
export function abortError(signal: AbortSignal): Error {
  const error = new Error("the wait was cancelled", { cause: signal.reason });
  error.name = "AbortError";
  return error;
}
