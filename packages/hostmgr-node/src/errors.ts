/** Why a connection, a file or a program failed. */
export type HostIoErrorCode =
  /** The address may not be connected to. Not retryable. */
  | "HOST_IO_REFUSED_ADDRESS"
  /** The name has no address. */
  | "HOST_IO_NO_ADDRESS"
  /** The connection was refused, broken or closed before there was an answer. */
  | "HOST_IO_NO_ANSWER"
  /** The answer does not follow the protocol, or is too large. */
  | "HOST_IO_BAD_ANSWER"
  /** Multicast does not work on a network interface. */
  | "HOST_IO_NO_MULTICAST"
  /** The list of hosts cannot be read, or is invalid; the last valid list stays in use. */
  | "HOST_IO_BAD_FILE"
  /** The program may not be run: it is in no allowed folder, or other users can change it. Not retryable. */
  | "HOST_IO_REFUSED_SCRIPT"
  /** The program could not be run. */
  | "HOST_IO_NO_SCRIPT";

/** An error of a socket, file or process. An aborted call rejects with the signal's reason instead. */
export class HostIoError extends Error {
  override readonly name = "HostIoError";
  readonly code: HostIoErrorCode;

  constructor(code: HostIoErrorCode, message: string, options?: { cause?: unknown }) {
    super(message, options);
    this.code = code;
  }

  /** Recognizes errors by code, since npm may install two copies of this package with different versions. */
  static override [Symbol.hasInstance](error: unknown): boolean {
    return this === HostIoError
      ? error instanceof Error && "code" in error && String(error.code).startsWith("HOST_IO_")
      : super[Symbol.hasInstance](error);
  }

  static from(error: unknown, code: HostIoErrorCode = "HOST_IO_NO_ANSWER"): HostIoError {
    if (error instanceof HostIoError) return error;
    return new HostIoError(code, error instanceof Error ? error.message : String(error), { cause: error });
  }
}
