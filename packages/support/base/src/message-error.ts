/** The machine-readable cause of a {@link MessageError}. */
export type MessageErrorCode =
  /** The input is not a valid message of this type. Not retryable. */
  | "MESSAGE_INVALID"
  /** The message is too large or has too many elements. Its content can be sent in smaller messages. */
  | "MESSAGE_TOO_LARGE";

/** The error for a refused message. Its text starts with the path of the invalid field, as in `matchers[2].name: …`. */
export class MessageError extends Error {
  override readonly name = "MessageError";
  readonly code: MessageErrorCode;

  /** @param place - empty when the whole message is at fault */
  constructor(code: MessageErrorCode, place: string, message: string) {
    super(place === "" ? message : `${place}: ${message}`);
    this.code = code;
  }

  /** Makes `instanceof` recognise errors from other copies of this package, which npm installs when versions differ. */
  static override [Symbol.hasInstance](error: unknown): boolean {
    return this === MessageError
      ? error instanceof Error && "code" in error && String(error.code).startsWith("MESSAGE_")
      : super[Symbol.hasInstance](error);
  }
}
