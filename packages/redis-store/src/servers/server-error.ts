import { StoreError, type StoreErrorCode } from "@mon/store";

/** The cause of a failure, in more detail than the error's code. */
export type ServerFault =
  /** No connection to the server; it is being opened again. */
  | "disconnected"
  /** The circuit breaker is open, because the server has failed repeatedly. */
  | "broken-circuit"
  /** Too many bytes are in flight to this server. */
  | "congested"
  /** The connection broke, or the server did not answer in time. */
  | "cut"
  /** No server owns the slot, or the limit on redirections was reached. */
  | "unserved"
  /** The server refuses writes: it is a replica, is out of memory, cannot persist its data, or has too few replicas. */
  | "read-only"
  | "out-of-memory"
  | "cannot-persist"
  | "too-few-replicas"
  /** The server is loading its data, is running a long script, or has lost its primary. */
  | "busy"
  /** Too few replicas confirmed the write in time. */
  | "too-few-copies"
  /** Authentication failed, or the user lacks a permission. */
  | "not-permitted"
  /** The server sent an unexpected reply, or does not know a script even after it was loaded. */
  | "unexpected"
  /** The caller aborted the request. */
  | "aborted"
  /** The deployment does not match the configuration, or its version is too old. */
  | "mismatch";

/** Further facts about the error. */
export interface ServerErrorFacts {
  readonly fault: ServerFault;
  /** Whether a retry may succeed without action by an operator. */
  readonly isRetryable: boolean;
  /** Whether the server may have executed some of the commands. */
  readonly isInDoubt: boolean;
  /** How long to wait before a retry, in milliseconds. */
  readonly retryDelayMs?: number;
}

/** An error in the communication with a Redis server. */
export class ServerError extends StoreError {
  readonly fault: ServerFault;
  readonly isRetryable: boolean;
  readonly isInDoubt: boolean;
  readonly retryDelayMs: number;

  constructor(code: StoreErrorCode, message: string, facts: ServerErrorFacts, options?: { cause?: unknown }) {
    super(code, message, options);
    this.fault = facts.fault;
    this.isRetryable = facts.isRetryable;
    this.isInDoubt = facts.isInDoubt;
    this.retryDelayMs = facts.retryDelayMs ?? 0;
  }

  /** Makes `instanceof` work across several copies of this package, as it does for {@link StoreError}. */
  static override [Symbol.hasInstance](error: unknown): boolean {
    return this === ServerError
      ? error instanceof StoreError && "fault" in error
      : super[Symbol.hasInstance](error);
  }

  /** Returns a copy of this error with `isInDoubt` set. */
  inDoubt(): ServerError {
    const { code, message, fault, isRetryable, retryDelayMs } = this;
    const facts = { fault, isRetryable, isInDoubt: true, retryDelayMs };
    return new ServerError(code, message, facts, { cause: this });
  }
}
